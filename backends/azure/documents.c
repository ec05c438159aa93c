#include "backends/azure/documents.h"

#include "backends/common/blob_list_window.h"
#include "backends/cloud/xml.h"
#include "base/date.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool number_parse(const char *text, uint64_t *out)
{
    size_t size = strspn(text, "0123456789");

    *out = strtoull(text, NULL, 10);
    return size > 0 && size < 19 && text[size] == '\0';
}

/* "Sat, 26 Dec 2026 12:09:57 GMT". 0: another text. */
static uint64_t date_parse(const char *text)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    char converted[32];
    uint64_t ms = 0;

    if (strlen(text) != 29 || strcmp(text + 25, " GMT") != 0)
        return 0;
    for (size_t month = 0; month < 12; month++) {
        if (memcmp(text + 8, months + 3 * month, 3) != 0)
            continue;
        snprintf(converted, sizeof converted, "%.4s-%02zu-%.2sT%.8sZ", text + 12, month + 1,
                 text + 5, text + 17);
        (void)hf_date_parse(converted, &ms);
    }
    return ms;
}

/* ---------------------------------------------------------------------------- listings */

struct parse {
    struct hf_azure_listing *listing;
    bool is_listing;
    /* Of the current entry. */
    char name[3 * HF_AZURE_BLOB_NAME_SIZE];
    struct hf_azure_entry entry;
    bool is_encoded; /* XML cannot represent the name, so it is percent-encoded */
    bool has_size;
};

/* Unlike hf_percent_decode, also decodes control characters. */
static void name_decode(char *name)
{
    char *end = name;

    for (const char *at = name; *at != '\0'; at++) {
        uint8_t byte = 0;
        bool is_code =
            at[0] == '%' && at[1] != '\0' && hf_hex_decode(at + 1, 2, &byte, 1) && byte != 0;
        *end++ = (char)(is_code ? byte : (uint8_t)*at);
        at += is_code ? 2 : 0;
    }
    *end = '\0';
}

static bool entry_end(struct parse *p, bool is_prefix, struct hf_error *err)
{
    struct hf_azure_entry entry = p->entry;

    if (p->is_encoded)
        name_decode(p->name);
    size_t size = strlen(p->name);
    entry.name = p->name;
    if (is_prefix)
        entry = (struct hf_azure_entry){.name = p->name, .kind = HF_AZURE_PREFIX};
    else if (entry.kind == HF_AZURE_MARKER && entry.size > 0)
        entry.kind = HF_AZURE_BLOB;
    if (size == 0 || size >= HF_AZURE_BLOB_NAME_SIZE || (is_prefix && p->name[size - 1] != '/') ||
        (entry.kind == HF_AZURE_BLOB && !p->has_size)) {
        hf_error_set(err, HF_CORRUPT, "the listing has an entry without a valid name or size");
        return false;
    }
    if (!p->listing->visit(p->listing->arg, &entry)) {
        hf_error_set(err, HF_NO_MEMORY, "azure: no memory for a list");
        return false;
    }
    p->name[0] = '\0';
    p->entry = (struct hf_azure_entry){0};
    p->is_encoded = p->has_size = false;
    return true;
}

static const char *behind(const char *path, const char *prefix)
{
    return strncmp(path, prefix, strlen(prefix)) == 0 ? path + strlen(prefix) : NULL;
}

static void field_take(struct parse *p, const char *field, const char *text)
{
    if (strcmp(field, "Name") == 0) {
        snprintf(p->name, sizeof p->name, "%s", strlen(text) < sizeof p->name ? text : "");
    } else if (strcmp(field, "Name@Encoded") == 0) {
        p->is_encoded = strcasecmp(text, "true") == 0;
    } else if (strcmp(field, "Properties/Content-Length") == 0) {
        p->has_size = number_parse(text, &p->entry.size);
    } else if (strcmp(field, "Properties/Last-Modified") == 0) {
        p->entry.modified_ms = date_parse(text);
    } else if (strcmp(field, "Properties/Content-MD5") == 0) {
        p->entry.md5 = hf_blob_md5_parse(text);
    } else if (strcmp(field, "Properties/AccessTier") == 0) {
        p->entry.is_archived = strcmp(text, "Archive") == 0;
    } else if (strcmp(field, "Properties/ResourceType") == 0 && text[0] != '\0') {
        p->listing->is_hierarchical = true;
        if (strcmp(text, "directory") == 0)
            p->entry.kind = HF_AZURE_DIRECTORY;
    } else if ((strcasecmp(field, "Metadata/hdi_isfolder") == 0 ||
                strcasecmp(field, "Metadata/asv_isfolder") == 0) &&
               strcasecmp(text, "true") == 0 && p->entry.kind == HF_AZURE_BLOB) {
        p->entry.kind = HF_AZURE_MARKER;
    }
}

static bool listing_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    struct parse *p = arg;
    const char *blob = behind(path, "EnumerationResults/Blobs/Blob/");
    const char *prefix = behind(path, "EnumerationResults/Blobs/BlobPrefix/");
    const char *field = blob != NULL ? blob : prefix;

    if (field != NULL && field[0] == '\0')
        return entry_end(p, prefix != NULL, err);
    if (field != NULL) {
        field_take(p, field, text);
    } else if (strcmp(path, "EnumerationResults/NextMarker") == 0) {
        size_t size = sizeof p->listing->next_marker;
        return (size_t)snprintf(p->listing->next_marker, size, "%s", text) < size;
    } else if (strcmp(path, "EnumerationResults/Blobs") == 0 ||
               strcmp(path, "EnumerationResults/Blobs/") == 0) {
        p->is_listing = true;
    }
    return true;
}

enum hf_status hf_azure_listing_parse(struct hf_bytes document, struct hf_azure_listing *listing,
                                      struct hf_error *err)
{
    struct parse p = {.listing = listing};
    struct hf_error why = {0};

    listing->next_marker[0] = '\0';
    listing->is_hierarchical = false;
    enum hf_status status = hf_s3_xml_parse_attributes(document, listing_take_cb, &p, &why);
    if (status == HF_OK && p.is_listing)
        return HF_OK;
    return hf_error_set(err, status == HF_NO_MEMORY ? status : HF_CORRUPT, "%s",
                        hf_text_or(why.text, "the response is not a blob listing"));
}

/* ---------------------------------------------------------------------------- soft delete */

struct retention {
    bool is_properties;
    bool is_enabled;
    uint64_t days;
};

static bool retention_take_cb(void *arg, const char *path, const char *text, struct hf_error *err)
{
    struct retention *retention = arg;

    (void)err;
    if (strcmp(path, "StorageServiceProperties/") == 0)
        retention->is_properties = true;
    else if (strcmp(path, "StorageServiceProperties/DeleteRetentionPolicy/Enabled") == 0)
        retention->is_enabled = strcasecmp(text, "true") == 0;
    else if (strcmp(path, "StorageServiceProperties/DeleteRetentionPolicy/Days") == 0)
        return number_parse(text, &retention->days) && retention->days <= UINT16_MAX;
    return true;
}

enum hf_status hf_azure_retention_parse(struct hf_bytes document, uint64_t *out_days,
                                        struct hf_error *err)
{
    struct retention retention = {0};
    enum hf_status status = hf_s3_xml_parse(document, retention_take_cb, &retention, NULL);

    if (status != HF_OK || !retention.is_properties ||
        (retention.is_enabled && retention.days == 0))
        return hf_error_set(err, status == HF_NO_MEMORY ? status : HF_CORRUPT,
                            "the response does not show whether soft delete is enabled");
    *out_days = retention.is_enabled ? retention.days : 0;
    return HF_OK;
}
