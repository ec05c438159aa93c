/* loop/system_ca.h: finds the operating system's CA certificates for libcurl. */
#ifndef HF_LOOP_SYSTEM_CA_H
#define HF_LOOP_SYSTEM_CA_H

/* libcurl knows only the CA bundle of the distribution that built it, and the CLI archive runs
 * Debian's libcurl everywhere. If that bundle is missing, this selects the bundle of another
 * distribution. `easy` is a CURL handle. A CA file that is set afterwards takes precedence. */
void hf_system_ca_select(void *easy);

#endif
