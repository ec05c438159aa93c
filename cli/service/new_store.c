#include "cli/service/new_store.h"

#include "cli/common/output.h"
#include "gc/formats/submission_record.h"

void hf_print_new_store_advice(struct hf_cli *cli, const char *original)
{
    hf_cli_print(
        cli->out,
        "If the original daemon still runs, its cleanups cannot see this store's jobs\n"
        "until a daemon on this store has written their submission records. `holdfast gc\n"
        "status` shows the records that it cannot write.\n"
        "If the original store is lost or out of use, start the daemon, and then remove the\n"
        "original's records from each high-availability.storageDir, and from each\n"
        "directory " HF_FALLBACK_RECORDS
        " that a cleanup reports:\n"
        "  holdfast gc run --ha-folder DIR --holdfast --ended-store %s\n",
        original);
}
