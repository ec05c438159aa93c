/* The program `holdfast`. Folders are named by a person here, who may use any
 * symbolic link on the way; the daemon, which works without a person, follows
 * only links that it can trust (docs/decisions, 18). */
#include "maintenance/storage/files_folder.h"
#include "base/log.h"
#include "cli/dispatch.h"

int main(int argc, char **argv)
{
    hf_files_folder_follow_links();
    hf_log_set_level(HF_LOG_ERROR); /* what fails is said in words */
    return hf_cli_main(argc, argv);
}
