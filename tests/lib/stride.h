/* Thins out a sweep over many similar cases, as seeds.sample() does in Python.
 *
 * With HF_STRIDE=N, a sweep visits every Nth case. HF_SEED selects the first, so that N consecutive
 * seeds visit all cases. Without HF_STRIDE, it visits every case. */
#ifndef HF_TESTS_LIB_STRIDE_H
#define HF_TESTS_LIB_STRIDE_H

#include <stdlib.h>

static inline size_t stride_variable(const char *name)
{
    const char *text = getenv(name);

    return text != NULL ? strtoul(text, NULL, 10) : 0;
}

static inline size_t stride_step(void)
{
    size_t step = stride_variable("HF_STRIDE");

    return step > 0 ? step : 1;
}

static inline size_t stride_first(void)
{
    return stride_variable("HF_SEED") % stride_step();
}

#endif
