/* base/memory_failures.h: how often the C library has refused an allocation of base/memory.h. */
#ifndef HF_BASE_MEMORY_FAILURES_H
#define HF_BASE_MEMORY_FAILURES_H

#include <stdint.h>

/* Since the process started. Any thread may call it. */
uint64_t hf_memory_failures(void);

#endif
