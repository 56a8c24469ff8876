/*
 * The hardware of a simulated board: flash, a radio and clocks, as a platform for its node. cluster.c and world/
 * connect such boards.
 */
#ifndef BOARD_H
#define BOARD_H

#include "node.h"
#include "nor_model.h"
#include "peers.h"

#define BOARD_SECTOR 4096u
/* Of both slots together. */
#define BOARD_SLOT_SECTORS 16u
/* Datagrams that wait at once: no board sends more than its window to each of the others. */
#define BOARD_QUEUE 256u
#define BOARD_PORT 1u
#define BOARD_BROADCAST UINT32_MAX

typedef struct board_datagram {
  uint64_t arrives_at;
  uint32_t source;
  uint32_t length;
  uint8_t bytes[MR_AEAD_BYTES + MR_NODE_MESSAGE];
} board_datagram;

/* In the order of their arrival. */
typedef struct board_queue {
  uint32_t count;
  board_datagram datagrams[BOARD_QUEUE];
} board_queue;

/* It is the context of its platform, so it is the first field of any larger struct. */
typedef struct board_hardware {
  mr_platform platform;
  /* The log's model has the power of the whole board. */
  nor_model log;
  nor_model slot_flash;
  mr_flash_device slot_device;
  mr_slots slots;
  uint8_t log_cells[BOARD_SECTOR * NOR_MAX_SECTORS];
  uint8_t slot_cells[BOARD_SECTOR * BOARD_SLOT_SECTORS];
  /* A host is a number, and its address is "HOST:1". `source` is the host of the last datagram that was taken. */
  uint32_t host;
  uint32_t source;
  mr_peers peers;
  board_queue inbox;
  void (*transmit)(struct board_hardware *from, uint32_t host, const uint8_t *bytes, uint32_t length);
  /* Added to board_time. A date offset of 0 means that the date is not known. */
  uint64_t uptime_offset;
  uint64_t date_offset;
} board_hardware;

/* The true time, in ms. */
extern uint64_t board_time;

/*
 * Gives power to a board, which then knows no peer. The caller sets `transmit`, and the platform's `random` and `log`.
 */
void board_power_on(board_hardware *board);
void board_fit_slots(board_hardware *board, uint32_t sectors);
/* Returns 0 if there is no room. */
int board_enqueue(board_queue *queue, uint64_t arrives_at, uint32_t source, const uint8_t *bytes, uint32_t length);
int board_has_datagram(const board_hardware *board);

#endif
