/* base/mutant.h: deliberate defects, to prove that the tests find them.
 *
 * HF_MUTANT(name) is the constant false in the released programs, so the compiler removes it. In
 * the simulators and in the programs that tests/deletion builds, one defect can be enabled by its
 * name, and a test must then fail. See tests/sim/mutants.c and tests/deletion/mutants.txt. */
#ifndef HF_BASE_MUTANT_H
#define HF_BASE_MUTANT_H

#include <stdbool.h>

/* Set by the build files in tests/. */
#ifdef HF_MUTANTS
extern const char *hf_mutant; /* NULL: none */
bool hf_mutant_is(const char *name);
#define HF_MUTANT(name) (hf_mutant != NULL && hf_mutant_is(#name))
#else
#define HF_MUTANT(name) false
#endif

#endif
