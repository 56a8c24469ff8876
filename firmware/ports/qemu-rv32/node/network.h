/*
 * A node's datagrams: UDP by lwIP over the emulated network card. The functions of a platform (node/platform.h).
 *
 * QEMU's user network (-netdev user) gives the board the address 10.0.2.15 and shows it the machine that emulates it, with all
 * that listens there on loopback, as 10.0.2.2. So a member at 127.0.0.1 is looked for there.
 */
#ifndef METALRAFT_NETWORK_H
#define METALRAFT_NETWORK_H

#include <stdint.h>

/* Listens on a port. Returns NULL, or what is wrong. */
const char *network_open(uint16_t port);

uint32_t network_receive(void *context, uint8_t *into, uint32_t capacity);
void network_note_sender(void *context, uint32_t member);
/* There is no broadcast: each emulated board has a network of its own. */
void network_move(void *context, uint32_t member);
void network_send(void *context, uint32_t to, const uint8_t *datagram, uint32_t length);
void network_reply(void *context, const uint8_t *datagram, uint32_t length);
uint32_t network_last_sender(void *context);
/* An address is "IPv4:port", up to a comma. Returns 0 if it cannot be used. */
int network_locate(void *context, uint32_t member, const uint8_t *address, uint32_t length);

/* To be called after each sleep. */
void network_woke(void);

#endif
