#include "board.h"

#include <string.h>

uint64_t board_time;

static uint64_t uptime(void *context) { return board_time + ((const board_hardware *)context)->uptime_offset; }

static uint64_t date(void *context) {
  const board_hardware *board = context;
  return board->date_offset == 0 ? 0 : board_time + board->date_offset;
}

int board_enqueue(board_queue *queue, uint64_t arrives_at, uint32_t source, const uint8_t *bytes, uint32_t length) {
  if (queue->count == BOARD_QUEUE || length > sizeof queue->datagrams->bytes) return 0;
  board_datagram *slot = &queue->datagrams[queue->count++];
  for (; slot > queue->datagrams && slot[-1].arrives_at > arrives_at; slot--) *slot = slot[-1];
  slot->arrives_at = arrives_at;
  slot->source = source;
  slot->length = length;
  memcpy(slot->bytes, bytes, length);
  return 1;
}

int board_has_datagram(const board_hardware *board) {
  return board->inbox.count > 0 && board->inbox.datagrams->arrives_at <= board_time;
}

static uint32_t receive(void *context, uint8_t *into, uint32_t capacity) {
  board_hardware *board = context;
  board_datagram *first = board->inbox.datagrams;
  if (!board_has_datagram(board)) return 0;
  const uint32_t length = first->length;
  board->source = first->source;
  memcpy(into, first->bytes, length < capacity ? length : capacity);
  memmove(first, first + 1, --board->inbox.count * sizeof *first);
  return length;
}

static void send_to(void *context, uint32_t member, const uint8_t *bytes, uint32_t length) {
  board_hardware *board = context;
  const mr_peer *peer = mr_peers_find(&board->peers, member);
  if (peer != NULL) board->transmit(board, peer->host, bytes, length);
}

static void reply(void *context, const uint8_t *bytes, uint32_t length) {
  board_hardware *board = context;
  board->transmit(board, board->source, bytes, length);
}

static void broadcast(void *context, uint32_t member, const uint8_t *bytes, uint32_t length) {
  board_hardware *board = context;
  if (mr_peers_find(&board->peers, member) != NULL) board->transmit(board, BOARD_BROADCAST, bytes, length);
}

static void note_sender(void *context, uint32_t member) {
  board_hardware *board = context;
  mr_peers_guess(&board->peers, member, board->source, BOARD_PORT);
}

static uint32_t last_sender(void *context) {
  const board_hardware *board = context;
  return mr_peers_at(&board->peers, board->source, BOARD_PORT);
}

static void move(void *context, uint32_t member) {
  board_hardware *board = context;
  mr_peers_move(&board->peers, member, board->source, BOARD_PORT);
}

static int locate(void *context, uint32_t member, const uint8_t *address, uint32_t length) {
  board_hardware *board = context;
  uint32_t host = 0;
  for (uint32_t i = 0; i < length && address[i] != ':'; i++) host = 10 * host + address[i] - '0';
  if (length == 0) mr_peers_forget(&board->peers, member);
  return length == 0 || mr_peers_set(&board->peers, member, host, BOARD_PORT);
}

void board_power_on(board_hardware *board) {
  board->platform = (mr_platform){board, uptime,      NULL,   receive, note_sender,        send_to,
                                  reply, last_sender, locate, NULL,    &board->log.device, move,    broadcast, date};
  board->inbox.count = board->peers.count = 0;
  board->log.power = 0;
  board->log.off = 0;
}

/* Programs the slots, or without bytes erases a sector. */
static int change_slots(void *context, uint32_t address, const void *bytes, uint32_t length) {
  board_hardware *board = context;
  nor_model *nor = &board->slot_flash;
  nor->power = board->log.power;
  nor->off = board->log.off;
  const int code =
      bytes == NULL ? nor->device.erase(nor, address / BOARD_SECTOR) : nor->device.program(nor, address, bytes, length);
  board->log.power = nor->power;
  board->log.off = nor->off;
  return code;
}

static int erase_slots(void *context, uint32_t sector) { return change_slots(context, sector * BOARD_SECTOR, NULL, 0); }

void board_fit_slots(board_hardware *board, uint32_t sectors) {
  nor_init(&board->slot_flash, board->slot_cells, BOARD_SECTOR, sectors);
  board->slot_device = (mr_flash_device){board, BOARD_SECTOR, sectors, .program = change_slots, .erase = erase_slots};
  board->slots = (mr_slots){&board->slot_device, board->slot_cells};
}
