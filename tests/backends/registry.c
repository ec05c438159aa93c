/* The registry of the released programs, with one more line. */
#define HF_BACKENDS_MORE(X) X(acme)
#include "backends/registry.c"
