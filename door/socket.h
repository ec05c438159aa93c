/* door/socket.h: what the kernel knows of a client's connection. Ask before the handle is
 * closed. */
#ifndef HF_DOOR_SOCKET_H
#define HF_DOOR_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

/* Whether the client is on this machine: its address is the one that it has called. A proxy on this
 * machine makes all its clients look like that. */
bool hf_socket_is_local(const uv_tcp_t *tcp);

/* Room for an address with its NUL, without and with its port. */
enum { HF_SOCKET_HOST_MAX = 48, HF_SOCKET_ADDRESS_MAX = 64 };
/* The other end, in numbers: its host, and host and port. "?" and "?:0" when it is not known. */
void hf_socket_peer(const uv_tcp_t *tcp, char out_host[HF_SOCKET_HOST_MAX],
                    char out_address[HF_SOCKET_ADDRESS_MAX]);

#endif
