#include "store/progress_record.h"

const struct hf_field hf_progress_fields[] = {HF_FIELD(U64, struct hf_store_progress, used_ms),
                                              HF_FIELD(U64, struct hf_store_progress, run),
                                              HF_FIELD(U64, struct hf_store_progress, outdated_ms),
                                              {0}};
