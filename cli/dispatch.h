/* cli/dispatch.h: runs one command line of `holdfast`. */
#ifndef HF_CLI_DISPATCH_H
#define HF_CLI_DISPATCH_H

/* Returns the exit code of the process. Output that cannot be written, as on a full disk, makes it
 * that of HF_INTERNAL. */
int hf_cli_main(int argc, char **argv);

#endif
