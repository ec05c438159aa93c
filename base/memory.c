/* The C library's allocator behind one test hook. No function here retries or ends the process:
 * a daemon that runs out of memory refuses the request with HF_NO_MEMORY and goes on. */
#include "base/memory.h"

#include "base/memory_failures.h"

#include <stdlib.h>
#include <string.h>

/* Used by tests only. */
static hf_memory_hook memory_hook;
static void *memory_hook_arg;

void hf_memory_set_hook(hf_memory_hook hook, void *arg)
{
    memory_hook = hook;
    memory_hook_arg = arg;
}

/* Always, outside of tests. The hook is not protected by a lock: set it before threads start. */
static int memory_allowed(size_t size)
{
    return memory_hook == NULL || memory_hook(memory_hook_arg, size);
}

static _Atomic uint64_t failures;

static void *counted(void *memory)
{
    if (memory == NULL)
        failures++;
    return memory;
}

uint64_t hf_memory_failures(void)
{
    return failures;
}

/* The C library may return NULL for a size of 0, which callers would take for "no memory". */
void *hf_malloc(size_t size)
{
    return memory_allowed(size) ? counted(malloc(size == 0 ? 1 : size)) : NULL;
}

void *hf_calloc(size_t count, size_t size)
{
    return memory_allowed(size) ? counted(calloc(count == 0 ? 1 : count, size == 0 ? 1 : size))
                                : NULL;
}

void *hf_realloc(void *memory, size_t size)
{
    return memory_allowed(size) ? counted(realloc(memory, size == 0 ? 1 : size)) : NULL;
}

void *hf_grow(void *list, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0)
        return list;
    return hf_realloc(list, (count == 0 ? 1 : count * 2) * size);
}

size_t hf_search(const void *key, const void *list, size_t count, size_t size,
                 int (*order)(const void *key, const void *element))
{
    size_t low = 0;

    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (order(key, (const char *)list + middle * size) > 0)
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}

void hf_free(void *memory)
{
    free(memory);
}

void *hf_memdup(const void *data, size_t size)
{
    void *copy = hf_malloc(size);

    if (copy != NULL && size > 0)
        memcpy(copy, data, size);
    return copy;
}

char *hf_strndup(const void *text, size_t size)
{
    char *copy = hf_malloc(size + 1);

    if (copy == NULL)
        return NULL;
    if (size > 0)
        memcpy(copy, text, size);
    copy[size] = '\0';
    return copy;
}

char *hf_strdup(const char *text)
{
    return hf_strndup(text, strlen(text));
}
