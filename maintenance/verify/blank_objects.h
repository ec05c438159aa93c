/* maintenance/verify/blank_objects.h: finds the objects in a bucket that are filled with zeros.
 *
 * An upload is atomic, so such an object has replaced the original. A request for each object is too
 * expensive. The MD5 in the listing is therefore compared with that of as many zeros, and only the
 * objects that are newer than `_metadata` are read. */
#ifndef HF_MAINTENANCE_VERIFY_BLANK_OBJECTS_H
#define HF_MAINTENANCE_VERIFY_BLANK_OBJECTS_H

#include "maintenance/verify/check.h"

struct hf_listed_object {
    const char *uri;
    uint64_t size;
    uint64_t modified_ms;
    uint64_t md5; /* as in struct hf_blob_entry */
    /* Private. */
    bool is_compared, is_blank;
};

/* Records a problem for each object that is blank or could not be read. Reorders `objects`. Returns
 * whether there was none. */
bool hf_check_blank_objects(struct hf_check *c, struct hf_listed_object *objects, size_t count);

#endif
