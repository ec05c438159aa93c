/* cli/common/settings.h: --state-dir, --config and other options that name local files. */
#ifndef HF_CLI_COMMON_SETTINGS_H
#define HF_CLI_COMMON_SETTINGS_H

#include "base/config.h"
#include "cli/common/cli.h"

/* The path as it is from the root on. False: it does not fit, or the working folder is gone. */
bool hf_cli_absolute(const char *path, char *out, size_t size);

/* A pipe can be read only once. */
bool hf_cli_is_pipe(const char *path);

/* The folder for plans of buckets, sightings and archives: --state-dir, else
 * $XDG_STATE_HOME/holdfast (XDG Base Directory Specification), else
 * ~/.local/state/holdfast. Not made here. out holds HF_GC_FILES_PATH_MAX bytes.
 * HF_INVALID: $HOME is not set, and the command takes --state-dir. */
HF_MUST_USE enum hf_status hf_cli_state_dir(const struct hf_cli *cli, char *out,
                                            struct hf_error *err);

/* Loads the settings for storage and ZooKeeper: those of --config, completed by --flink-conf, or
 * else the context's. *out_config is for hf_free. It is NULL if there are none and the environment configures
 * no storage, or the command has needs_named_access. */
HF_MUST_USE enum hf_status hf_cli_config(const struct hf_cli *cli, struct hf_config **out_config,
                                         struct hf_error *err);

/* The settings of a store: a file, a URL, or a file whose `store` the URL
 * replaces. --flink-conf applies only without a file, which describes its store completely.
 * options: how to give them, for the error if
 * both are NULL. *out_config is for hf_free, also after a failure. */
HF_MUST_USE enum hf_status hf_cli_store_settings(const struct hf_cli *cli, const char *file,
                                                 const char *store, const char *options,
                                                 struct hf_config **out_config,
                                                 struct hf_error *err);

/* Says on stderr whose a folder store is that root has made: no daemon of
 * another user starts on it. What root makes in a folder of the daemon's user
 * belongs to that user. */
void hf_cli_tell_owner(const struct hf_config *to);

#endif
