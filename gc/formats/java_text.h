/* gc/formats/java_text.h: converts between the paths that Holdfast uses and their spellings in Java
 * object streams. Pure.
 *
 * A String is modified UTF-8. A java.net.URI, which is how Flink serializes a Path, is also
 * percent-encoded. The readers decode once, so no other module sees either spelling. */
#ifndef HF_GC_FORMATS_JAVA_TEXT_H
#define HF_GC_FORMATS_JAVA_TEXT_H

#include "gc/formats/java.h"

/* Converts modified UTF-8 to UTF-8 in place. */
void hf_modified_utf8_decode(char *text);
/* Appends UTF-8 as modified UTF-8, without a length. */
void hf_append_modified_utf8(struct hf_buf *out, struct hf_bytes text);
/* Appends a URI with the percent-encoding that java.net.URI gives to its path. */
void hf_append_quoted_uri(struct hf_buf *out, struct hf_bytes uri);

/* Write a String, or the URI in an org.apache.flink.core.fs.Path. False: the object is NULL or of
 * another kind, or the text does not fit. */
bool hf_java_string(const struct hf_java *string, char *out, size_t size);
bool hf_java_path(const struct hf_java *path, char *out, size_t size);

#endif
