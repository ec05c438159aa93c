/* backends/kubernetes/kubernetes_files.h: answers the calls of kubernetes_client.h from files that
 * kubectl has written, for those who may not give a program access to the API server. Nothing is
 * ever changed.
 *
 * A file shows what there is, and seldom what there is not: without any Job in it there may be
 * none, or nobody has asked for them. Only a list proves that a kind is complete, in the
 * namespaces that it has objects of; one with two or more was made with -A. */
#ifndef HF_BACKENDS_KUBERNETES_KUBERNETES_FILES_H
#define HF_BACKENDS_KUBERNETES_KUBERNETES_FILES_H

#include "backends/kubernetes/kubernetes_client.h"

struct hf_kube_files;

/* Reads all files. A folder stands for its .yaml, .yml and .json files, also in folders below it;
 * "-" is standard input. is_complete: whoever calls says that what is not in them does not exist.
 *
 * HF_INVALID: a file cannot be read, is empty or cut off, or holds something else. */
HF_MUST_USE enum hf_status hf_kube_files_open(struct hf_kube_files **out_files,
                                              const char *const *paths, size_t count,
                                              bool is_complete, struct hf_error *err);
void hf_kube_files_close(struct hf_kube_files *files); /* NULL is fine */

/* When they were saved (milliseconds since 1970): the earliest time of a file with a list. It is
 * the `now_ms` of an observation of these files: a lease in them was valid or over at that time. */
uint64_t hf_kube_files_saved_ms(const struct hf_kube_files *files);
/* The namespaces of all ConfigMaps, as "a,b"; "": there are none. */
const char *hf_kube_files_namespaces(const struct hf_kube_files *files);
/* The kinds that were asked for and are not proven to be complete, as "pods,jobs"; "": none. Grows
 * with the calls below, so it is read after an observation, to say which files to add. */
const char *hf_kube_files_lacking(const struct hf_kube_files *files);

/* Whether the files have all objects of a kind ("configmaps") in a namespace. HF_INVALID: that is
 * not known; err names the command that tells it. */
enum hf_status hf_kube_files_prove(struct hf_kube_files *files, const char *resource,
                                   const char *namespace_, struct hf_error *err);
/* As hf_kube_list and hf_kube_call. A list that is not proven to be complete is visited, and then
 * HF_INVALID; that of the ConfigMaps is HF_OK, as it is evidence in any case. */
enum hf_status hf_kube_files_list(struct hf_kube_files *files, struct hf_kube_list *list,
                                  struct hf_error *err);
enum hf_status hf_kube_files_call(struct hf_kube_files *files, struct hf_kube_call *call,
                                  struct hf_error *err);

#endif
