#include "backends/kubernetes/kubernetes_names.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789";

/* A DNS label begins and ends with a letter or a digit. Dashes within are checked by the caller. */
static bool is_label(const char *text, size_t size)
{
    return size > 0 && strchr(letters, text[0]) != NULL && strchr(letters, text[size - 1]) != NULL;
}

bool hf_kube_is_namespace(const char *name)
{
    size_t size = strlen(name);

    return size <= HF_KUBE_NAMESPACE_MAX &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == size && is_label(name, size);
}

bool hf_kube_is_name(const char *name)
{
    if (strlen(name) > HF_KUBE_NAME_BYTES_MAX)
        return false;
    for (;;) {
        size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (!is_label(name, size) || (name[size] != '.' && name[size] != '\0'))
            return false;
        if (name[size] == '\0')
            return true;
        name += size + 1;
    }
}

/* Blanks and commas separate, in any number. Only an empty text gives "": a list that begins with a
 * comma must not lead to all namespaces. */
bool hf_kube_next_namespace(const char **at, char out[HF_KUBE_NAMESPACE_MAX + 1])
{
    if (*at == NULL)
        return false;
    const char *name = *at + strspn(*at, " ,");
    size_t size = strcspn(name, " ,");
    if (size > HF_KUBE_NAMESPACE_MAX || (size == 0 && **at != '\0'))
        return false;
    memcpy(out, name, size);
    out[size] = '\0';
    *at = name + size + strspn(name + size, " ,");
    if (**at == '\0')
        *at = NULL;
    return true;
}

/* Encodes one part of a path. Of a part of dots alone ("..") all are encoded: as it stands it would
 * lead to another path. */
static bool part_encode(char out[HF_KUBE_MAP_PATH_SIZE], const char *part)
{
    bool is_way = strspn(part, ".") == strlen(part);

    out[0] = '\0';
    return hf_percent_encode(out, HF_KUBE_MAP_PATH_SIZE, part, is_way ? "" : HF_UNRESERVED);
}

bool hf_kube_map_path(const char *namespace_, const char *name, char out[HF_KUBE_MAP_PATH_SIZE])
{
    char folder[HF_KUBE_MAP_PATH_SIZE];
    char map[HF_KUBE_MAP_PATH_SIZE];

    return part_encode(folder, namespace_) && part_encode(map, name != NULL ? name : "") &&
           snprintf(out, HF_KUBE_MAP_PATH_SIZE, "/api/v1/namespaces/%s/configmaps%s%s", folder,
                    name != NULL ? "/" : "", map) < HF_KUBE_MAP_PATH_SIZE;
}
