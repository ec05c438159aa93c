#include "door/server/leader_address.h"

#include "base/bytes.h"
#include "loop/listen.h"

#include <stdio.h>
#include <string.h>

/* No address of the election looks like it. */
#define OWN "-"

bool hf_door_leader_is(const struct hf_door_leader *leader, const char *address)
{
    return address != NULL && strcmp(leader->address, address) == 0;
}

bool hf_door_leader_is_at(const struct hf_door_leader *leader, const struct sockaddr_storage *at)
{
    char there[INET6_ADDRSTRLEN] = "";
    char here[INET6_ADDRSTRLEN] = "";

    return uv_ip_name((const struct sockaddr *)&leader->at, there, sizeof there) == 0 &&
           uv_ip_name((const struct sockaddr *)at, here, sizeof here) == 0 &&
           strcmp(there, here) == 0;
}

static void leader_set(struct hf_door_leader *leader, const char *address, const void *at,
                       size_t size)
{
    struct sockaddr_storage next = {0};

    memcpy(&next, at, size);
    /* A replaced pod keeps its name. Links that still wait for the old address must start again. */
    if (strcmp(leader->address, address) != 0 || !hf_door_leader_is_at(leader, &next))
        leader->version++;
    snprintf(leader->address, sizeof leader->address, "%s", address);
    leader->at = next;
}

void hf_door_leader_set_ip(struct hf_door_leader *leader, const char *address, const char *ip,
                           int port)
{
    struct sockaddr_storage at = {0};

    if (uv_ip4_addr(ip, port, (struct sockaddr_in *)(void *)&at) == 0 ||
        uv_ip6_addr(ip, port, (struct sockaddr_in6 *)(void *)&at) == 0)
        leader_set(leader, address, &at, sizeof at);
}

static void lookup_cb(uv_getaddrinfo_t *lookup, int error, struct addrinfo *found)
{
    struct hf_door_leader *leader = HF_CONTAINER_OF(lookup, struct hf_door_leader, lookup);

    leader->looks = false;
    if (error == 0)
        leader_set(leader, leader->looked_up, found->ai_addr, found->ai_addrlen);
    uv_freeaddrinfo(found);
    leader->done(leader);
}

void hf_door_leader_look(struct hf_door_leader *leader, uv_loop_t *loop, const char *address,
                         int port, void (*done)(struct hf_door_leader *leader))
{
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char host[HF_DOOR_LEADER_MAX];
    char service[16];
    const char *other_port;

    if (leader->looks || !hf_address_split(address, host, sizeof host, &other_port))
        return;
    snprintf(leader->looked_up, sizeof leader->looked_up, "%s", address);
    snprintf(service, sizeof service, "%d", port);
    leader->done = done;
    leader->looks = uv_getaddrinfo(loop, &leader->lookup, lookup_cb, host, service, &hints) == 0;
}

bool hf_door_leader_is_own(const struct hf_door_leader *leader)
{
    return hf_door_leader_is(leader, OWN);
}

void hf_door_leader_own(struct hf_door_leader *leader, const struct sockaddr_storage *at)
{
    leader_set(leader, OWN, at, sizeof *at);
}
