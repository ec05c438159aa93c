/* Tells a storage's refusal of this user from a failure that may pass. */
#pragma once

#include "base/error.h"

/* The credentials are valid, but do not cover the file or directory. The backends report this as
 * HF_UNAVAILABLE, since a grant can end it, so the answer depends on the storage's own words. Any
 * other 403, such as one for an expired signature, is no denial. */
bool hf_storage_is_denial(const struct hf_error *why);
