/* The group "tls.": certificates and keys of the daemon and of this program, by
 * libcrypto. Files are read, no connection is made. */
#include "cli/doctor/doctor.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

/* The days that a certificate has to be valid for. CERTIFICATES_MAX: a bundle
 * of all public authorities has some 150. */
enum { DAYS_WARN = 30, DAYS_FAIL = 3, CERTIFICATES_MAX = 1000 };

/* Whole days until the certificate ends; negative: it has expired. */
static int days_left(const X509 *certificate)
{
    int days = 0;
    int seconds = 0;

    if (ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate)) != 1)
        return -1;
    return days == 0 && seconds < 0 ? -1 : days;
}

/* Of the daemon's own chain each certificate has to hold, so the first that
 * ends counts. Of a list of authorities (is_list) the last one counts: old ones
 * beside it do no harm. */
static void check_expiry(struct hf_doctor *d, const char *key, const char *path, bool is_list)
{
    FILE *file = fopen(path, "re");
    char subject[200] = "";
    int first = 0;
    int latest = 0;
    size_t count = 0;
    X509 *certificate;

    if (file == NULL) {
        hf_doctor_not_asked(d, "tls.expiry", "%s: %s cannot be read", key, path);
        return;
    }
    while (count < CERTIFICATES_MAX &&
           (certificate = PEM_read_X509(file, NULL, NULL, NULL)) != NULL) {
        int days = days_left(certificate);
        if (count++ == 0 || days < first) {
            first = days;
            X509_NAME_oneline(X509_get_subject_name(certificate), subject, sizeof subject);
        }
        latest = count == 1 || days > latest ? days : latest;
        X509_free(certificate);
    }
    ERR_clear_error();
    fclose(file);
    int days = is_list ? latest : first;
    enum hf_doctor_state state = days < DAYS_FAIL   ? HF_DOCTOR_FAIL
                                 : days < DAYS_WARN ? HF_DOCTOR_WARN
                                                    : HF_DOCTOR_OK;
    if (count == 0)
        hf_doctor_fail(d, "tls.expiry", key, "%s: %s contains no PEM certificate", key, path);
    else if (days < 0)
        hf_doctor_find(d, "tls.expiry", state,
                       "renew the certificate in that file (no restart needed)",
                       "%s: %s: %s has expired", key, path, subject);
    else
        hf_doctor_find(d, "tls.expiry", state,
                       "renew the certificate in that file (no restart needed)",
                       "%s: %s expires in %d day(s)", key, path, days);
}

/* Clients call the address that the daemon names to them. The certificate has to
 * be for it (RFC 6125). This may be another host than the daemon's, so that its
 * name is no proof where `advertise` is not set. */
static void check_name(struct hf_doctor *d, X509 *certificate)
{
    char address[300];
    char host[256];

    hf_config_address(d->config, 1, address, sizeof address);
    hf_doctor_host(address, host, sizeof host);
    if (X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
        X509_check_ip_asc(certificate, host, 0) == 1)
        hf_doctor_ok(d, "tls.name", "the certificate is valid for %s", host);
    else if (d->config->advertise[0] == '\0' && strncmp(d->config->listen, host, strlen(host)) != 0)
        hf_doctor_warn(d, "tls.name", "set advertise to a name in the certificate and the port",
                       "advertise is not set, and the host name %s is not among the names in %s",
                       host, d->config->tls_certificate);
    else
        hf_doctor_fail(
            d, "tls.name",
            "issue a certificate with that subject alternative name, or change advertise",
            "%s is not among the names in %s", host, d->config->tls_certificate);
}

/* The daemon's certificate: its names, and whether the key fits. The empty
 * password keeps libcrypto from asking for one on the terminal. */
static void check_own(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    FILE *file = fopen(c->tls_certificate, "re");
    X509 *certificate = file != NULL ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;

    if (file != NULL)
        fclose(file);
    if (certificate == NULL)
        return;
    check_name(d, certificate);
    file = fopen(c->tls_key, "re");
    EVP_PKEY *key =
        file != NULL ? PEM_read_PrivateKey(file, NULL, NULL, (void *)(uintptr_t) "") : NULL;
    if (file == NULL)
        hf_doctor_not_asked(d, "tls.key", "%s cannot be read", c->tls_key);
    else if (key == NULL)
        hf_doctor_fail(d, "tls.key", "set listen.tls.key-file to an unencrypted PEM key",
                       "%s contains no usable private key", c->tls_key);
    else if (X509_check_private_key(certificate, key) != 1)
        hf_doctor_fail(d, "tls.key", "set listen.tls.key-file to the certificate's private key",
                       "%s does not match the certificate %s", c->tls_key, c->tls_certificate);
    else
        hf_doctor_ok(d, "tls.key", "%s matches the certificate", c->tls_key);
    if (file != NULL)
        fclose(file);
    EVP_PKEY_free(key);
    X509_free(certificate);
    ERR_clear_error();
}

/* Certificates of this program and of other services are looked at also when
 * the daemon itself has no TLS. */
void hf_doctor_tls(struct hf_doctor *d)
{
    const struct hf_config *c = d->config;
    const struct hf_cli_access *own = &d->cli->access;
    struct hf_config_file file;

    for (size_t cursor = 0; hf_config_next_file(c, &cursor, &file);) {
        if (file.kind == HF_CONFIG_CERTIFICATE_FILE || file.kind == HF_CONFIG_CA_FILE)
            check_expiry(d, file.key, file.path, file.kind == HF_CONFIG_CA_FILE);
    }
    if (own->ca_file != NULL && own->ca_file[0] != '\0')
        check_expiry(d, "--ca-file", own->ca_file, true);
    if (own->cert_file != NULL && own->cert_file[0] != '\0')
        check_expiry(d, "--cert-file", own->cert_file, false);
    if (c->tls_certificate[0] == '\0')
        hf_doctor_omit_all(d, "tls.", "listen.tls.certificate-file is not set");
    else
        check_own(d);
}
