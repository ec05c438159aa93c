/* Selects the planted defect of mutant_holdfast and mutant_holdfastd from the environment. */
#include "base/mutant.h"

#include <stdlib.h>
#include <string.h>

const char *hf_mutant;

bool hf_mutant_is(const char *name)
{
    return strcmp(hf_mutant, name) == 0;
}

__attribute__((constructor)) static void select_mutant(void)
{
    hf_mutant = getenv("HF_MUTANT");
}
