#include "loop/system_ca.h"

#include <curl/curl.h>
#include <unistd.h>

static const char *const bundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Alpine, Arch Linux */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL, Amazon Linux */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* the same, under its older name */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",                                 /* Alpine */
    NULL,
};

void hf_system_ca_select(void *easy)
{
    char *built_in = NULL;

    if (curl_easy_getinfo(easy, CURLINFO_CAINFO, &built_in) != CURLE_OK || built_in == NULL ||
        access(built_in, F_OK) == 0)
        return;
    for (const char *const *bundle = bundles; *bundle != NULL; bundle++) {
        if (access(*bundle, R_OK) == 0) {
            curl_easy_setopt(easy, CURLOPT_CAINFO, *bundle);
            curl_easy_setopt(easy, CURLOPT_PROXY_CAINFO, *bundle);
            return;
        }
    }
}
