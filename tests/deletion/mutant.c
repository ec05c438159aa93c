/* Selects the planted defect of mutant_holdfast and mutant_holdfastd from the environment. */
#include "base/mutant.h"

#include <stdlib.h>
#include <string.h>

const char *hf_mutant;

/* The variable has names that are separated by spaces. */
bool hf_mutant_is(const char *name)
{
    const size_t size = strlen(name);

    for (const char *at = hf_mutant; (at = strstr(at, name)) != NULL; at++) {
        if ((at == hf_mutant || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0'))
            return true;
    }
    return false;
}

__attribute__((constructor)) static void select_mutant(void)
{
    hf_mutant = getenv("HF_MUTANT");
}
