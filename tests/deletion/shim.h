/* What shim.c provides to fork_server.c. */
#pragma once

/* Reads the SHIM_FAULT variables. */
void shim_read_fault(void);
