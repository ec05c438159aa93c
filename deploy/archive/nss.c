/* lib/libholdfast-nss.so of the CLI archive, which the launcher preloads.
 *
 * The host's /etc/nsswitch.conf can name modules that were built for another C library. This limits
 * lookups to the sources that are built into the archive's C library. */
#include <nss.h>

__attribute__((constructor)) static void use_built_in_sources(void)
{
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("services", "files");
}
