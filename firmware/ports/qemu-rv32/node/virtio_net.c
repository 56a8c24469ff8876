#include "virtio_net.h"

#include <stddef.h>

#include "devices.h"

#define CARD UINT32_C(0x10001000)

/* Registers (4.2.2). */
enum {
  MAGIC = 0x00,
  VERSION = 0x04,
  DEVICE = 0x08,
  DEVICE_FEATURES = 0x10,
  DEVICE_FEATURES_WORD = 0x14,
  DRIVER_FEATURES = 0x20,
  DRIVER_FEATURES_WORD = 0x24,
  QUEUE = 0x30,
  QUEUE_SLOTS = 0x38,
  QUEUE_READY = 0x44,
  NOTIFY = 0x50,
  INTERRUPT = 0x60,
  INTERRUPT_DONE = 0x64,
  STATUS = 0x70,
  QUEUE_DESCRIPTORS = 0x80,
  QUEUE_OFFERED = 0x90,
  QUEUE_USED = 0xa0,
  SETTINGS = 0x100,
};

#define MAGIC_VALUE UINT32_C(0x74726976)
enum { MODERN = 2, NETWORK = 1 };

/* Stages of the start (2.1). */
enum { ACKNOWLEDGE = 1, DRIVER = 2, DRIVER_OK = 4, FEATURES_OK = 8 };

/* Features by word: the card has an address of its own; it speaks version 1. */
enum { HAS_MAC = 1 << 5, IS_VERSION_1 = 1 << 0 };

enum { DEVICE_WRITES = 2, NO_INTERRUPT = 1, NO_NOTIFY = 1 };

/* Queues, and slots of each: a power of two. As many datagrams wait while the node writes to flash. */
enum { RECEIVING = 0, SENDING = 1 };
#define SLOTS 8u
#define SENDING_SLOTS 4u

/* In front of each frame (5.1.6): nothing that this driver uses. */
#define HEADER 12u
#define BUFFER 1528u

typedef struct descriptor {
  uint64_t address;
  uint32_t length;
  uint16_t flags;
  uint16_t next;
} descriptor;

/* Slots that the driver hands to the device. */
typedef struct offered_ring {
  uint16_t flags;
  uint16_t count;
  uint16_t slots[SLOTS];
} offered_ring;

/* Slots that the device hands back. */
typedef struct used_ring {
  uint16_t flags;
  uint16_t count;
  struct {
    uint32_t slot;
    uint32_t length;
  } entries[SLOTS];
} used_ring;

/* The device reads and writes it at any time. `seen` is the driver's own: how many slots it has taken back. */
typedef struct queue {
  volatile descriptor descriptors[SLOTS];
  volatile offered_ring offered;
  volatile used_ring used;
  uint32_t seen;
} queue;

static queue receiving __attribute__((aligned(16)));
static queue sending __attribute__((aligned(16)));
static uint8_t received[SLOTS][BUFFER] __attribute__((aligned(8)));
static uint8_t sent[SENDING_SLOTS][BUFFER] __attribute__((aligned(8)));
/* Which of the buffers in `sent` are free, a bit each; and the one that is being written. */
static uint32_t free_slots;
static uint32_t room;

static volatile uint32_t *at(uint32_t offset) {
  return devices_register(CARD + offset);
}

static void offer(queue *to, uint32_t number, uint32_t slot) {
  to->offered.slots[to->offered.count % SLOTS] = (uint16_t)slot;
  devices_fence();
  to->offered.count = (uint16_t)(to->offered.count + 1u);
  devices_fence();
  if ((to->used.flags & NO_NOTIFY) == 0) *at(NOTIFY) = number;
}

/* The slot that the device handed back next, or SLOTS. It stays until `seen` is raised. */
static uint32_t used_slot(const queue *from) {
  if (from->used.count == (uint16_t)from->seen) return SLOTS;
  devices_fence();
  return from->used.entries[from->seen % SLOTS].slot;
}

static void open_queue(queue *opened, uint32_t number) {
  /* When the program was started again, the card wrote until it was reset. */
  opened->used.flags = 0;
  opened->used.count = 0;
  *at(QUEUE) = number;
  *at(QUEUE_SLOTS) = SLOTS;
  *at(QUEUE_DESCRIPTORS) = (uint32_t)(uintptr_t)opened->descriptors;
  *at(QUEUE_DESCRIPTORS + 4) = 0;
  *at(QUEUE_OFFERED) = (uint32_t)(uintptr_t)&opened->offered;
  *at(QUEUE_OFFERED + 4) = 0;
  *at(QUEUE_USED) = (uint32_t)(uintptr_t)&opened->used;
  *at(QUEUE_USED + 4) = 0;
  *at(QUEUE_READY) = 1;
}

/* Agrees on the features. Returns whether the card has what is needed. */
static int agree(void) {
  *at(STATUS) = 0;
  *at(STATUS) = ACKNOWLEDGE | DRIVER;
  *at(DEVICE_FEATURES_WORD) = 0;
  const uint32_t first = *at(DEVICE_FEATURES);
  *at(DEVICE_FEATURES_WORD) = 1;
  const uint32_t second = *at(DEVICE_FEATURES);
  if ((first & HAS_MAC) == 0 || (second & IS_VERSION_1) == 0) return 0;
  *at(DRIVER_FEATURES_WORD) = 0;
  *at(DRIVER_FEATURES) = HAS_MAC;
  *at(DRIVER_FEATURES_WORD) = 1;
  *at(DRIVER_FEATURES) = IS_VERSION_1;
  *at(STATUS) = ACKNOWLEDGE | DRIVER | FEATURES_OK;
  return (*at(STATUS) & FEATURES_OK) != 0;
}

const char *virtio_net_open(uint8_t mac[VIRTIO_NET_MAC]) {
  if (*at(MAGIC) != MAGIC_VALUE || *at(DEVICE) != NETWORK) {
    return "there is no network card: give the emulator -device virtio-net-device,bus=virtio-mmio-bus.0";
  }
  if (*at(VERSION) != MODERN || !agree()) {
    return "the network card is of the old kind: give the emulator -global virtio-mmio.force-legacy=false";
  }
  for (uint32_t i = 0; i < VIRTIO_NET_MAC; i++) {
    mac[i] = *(const volatile uint8_t *)(uintptr_t)(CARD + SETTINGS + i);
  }
  for (uint32_t i = 0; i < SLOTS; i++) {
    receiving.descriptors[i].address = (uintptr_t)received[i];
    receiving.descriptors[i].length = BUFFER;
    receiving.descriptors[i].flags = DEVICE_WRITES;
  }
  for (uint32_t i = 0; i < SENDING_SLOTS; i++) sending.descriptors[i].address = (uintptr_t)sent[i];
  free_slots = (1u << SENDING_SLOTS) - 1;
  /* Buffers that were sent are looked for when one is needed. */
  sending.offered.flags = NO_INTERRUPT;
  open_queue(&receiving, RECEIVING);
  open_queue(&sending, SENDING);
  *at(STATUS) = ACKNOWLEDGE | DRIVER | FEATURES_OK | DRIVER_OK;
  for (uint32_t i = 0; i < SLOTS; i++) offer(&receiving, RECEIVING, i);
  return NULL;
}

uint8_t *virtio_net_take(uint32_t *length) {
  const uint32_t slot = used_slot(&receiving);
  if (slot >= SLOTS) return NULL;
  const uint32_t bytes = receiving.used.entries[receiving.seen % SLOTS].length;
  *length = bytes > HEADER ? bytes - HEADER : 0;
  return received[slot] + HEADER;
}

void virtio_net_give_back(void) {
  const uint32_t slot = used_slot(&receiving);
  receiving.seen++;
  offer(&receiving, RECEIVING, slot);
}

uint8_t *virtio_net_room(void) {
  for (uint32_t slot; (slot = used_slot(&sending)) < SLOTS; sending.seen++) free_slots |= 1u << slot;
  for (room = 0; room < SENDING_SLOTS; room++) {
    if ((free_slots & 1u << room) != 0) return sent[room] + HEADER;
  }
  return NULL;
}

void virtio_net_send(uint32_t length) {
  free_slots &= ~(1u << room);
  sending.descriptors[room].length = HEADER + length;
  offer(&sending, SENDING, room);
}

void virtio_net_woke(void) {
  *at(INTERRUPT_DONE) = *at(INTERRUPT);
}
