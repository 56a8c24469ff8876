/*
 * The network card in the first slot of QEMU's `virt` machine (-device virtio-net-device,bus=virtio-mmio-bus.0), as the
 * specification of virtio 1.1 has it: 4.2 for the registers, 2.6 for the queues, 5.1 for the card. Frames are Ethernet's,
 * without checksum. All buffers are static.
 */
#ifndef METALRAFT_VIRTIO_NET_H
#define METALRAFT_VIRTIO_NET_H

#include <stdint.h>

#define VIRTIO_NET_FRAME 1514u
#define VIRTIO_NET_MAC 6u

/* Returns NULL, or why the card cannot be used. */
const char *virtio_net_open(uint8_t mac[VIRTIO_NET_MAC]);

/* The oldest frame that has come, or NULL. It has to be given back before the next one is taken. */
uint8_t *virtio_net_take(uint32_t *length);
void virtio_net_give_back(void);

/* Where a frame to be sent may be written, or NULL while all buffers are in use. */
uint8_t *virtio_net_room(void);
void virtio_net_send(uint32_t length);

/* To be called after each sleep: the card may end the next one. */
void virtio_net_woke(void);

#endif
