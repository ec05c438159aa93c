/* daemon/check.h: validation of the settings, for `holdfastd --check` and for a start. */
#ifndef HF_DAEMON_CHECK_H
#define HF_DAEMON_CHECK_H

#include "base/config.h"
#include "base/error.h"

/* Refuses the settings that a start refuses, with the files that they name: certificates, keys,
 * the access file. Storage and election are not asked, as `holdfast doctor` does that. `config`
 * must have passed hf_config_check. Runs a loop of its own, and blocks until that has ended.
 * *out_warning is a static text about valid but unsafe settings, or NULL. */
HF_MUST_USE enum hf_status hf_settings_check(const struct hf_config *config,
                                             const char **out_warning, struct hf_error *err);

/* Runs before the store is opened, so that a start that cannot succeed does not create or change
 * it. Validates the parts that are built later. HF_UNAVAILABLE: the port of `listen` is in use. */
HF_MUST_USE enum hf_status hf_start_check(const struct hf_config *config, struct hf_error *err);

#endif
