#include "peers.h"

#include <stddef.h>
#include <string.h>

/* Bytes of the HOST:PORT that a text begins with; 0 if it begins with none. */
static size_t address_length(const char *text) {
  const size_t length = strcspn(text, ", \t");
  size_t port_at = length;
  uint32_t port = 0;
  while (port_at > 0 && text[port_at - 1] != ':') port_at--;
  if (port_at < 2 || length - port_at > 5) return 0;
  for (size_t i = port_at; i < length; i++) {
    if (text[i] < '0' || text[i] > '9') return 0;
    port = port * 10 + (uint32_t)(text[i] - '0');
  }
  return port >= 1 && port <= UINT16_MAX ? length : 0;
}

int mr_peers_is_address(const char *text) {
  static const char http[] = ",http=";
  const size_t length = address_length(text);
  const char *rest = text + length;
  if (length == 0 || *rest == '\0') return length != 0;
  if (strncmp(rest, http, sizeof http - 1) != 0) return 0;
  rest += sizeof http - 1;
  const size_t more = address_length(rest);
  return more != 0 && rest[more] == '\0';
}

static uint32_t slot_of(const mr_peers *peers, uint32_t id) {
  uint32_t slot = 0;
  while (slot < peers->count && peers->list[slot].id != id) slot++;
  return slot;
}

/* Where there is room for one more: guesses give way. MR_PEERS if there is none. */
static uint32_t slot_for(const mr_peers *peers, uint32_t id) {
  const uint32_t slot = slot_of(peers, id);
  if (slot < MR_PEERS) return slot;
  for (uint32_t i = 0; i < MR_PEERS; i++) {
    if (peers->list[i].is_guess) return i;
  }
  return MR_PEERS;
}

const mr_peer *mr_peers_find(const mr_peers *peers, uint32_t id) {
  const uint32_t slot = slot_of(peers, id);
  return slot == peers->count ? NULL : &peers->list[slot];
}

uint32_t mr_peers_at(const mr_peers *peers, uint32_t host, uint16_t port) {
  for (uint32_t i = 0; i < peers->count; i++) {
    const mr_peer *peer = &peers->list[i];
    if (peer->id != 0 && !peer->is_displaced && peer->host == host && peer->port == port) return peer->id;
  }
  return 0;
}

static void put(mr_peers *peers, uint32_t slot, mr_peer peer) {
  peers->list[slot] = peer;
  if (slot == peers->count) peers->count++;
}

int mr_peers_set(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port) {
  const uint32_t slot = slot_for(peers, id);
  if (slot == MR_PEERS) return 0;
  put(peers, slot, (mr_peer){id, host, port, 0, 0});
  return 1;
}

void mr_peers_guess(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port) {
  const uint32_t slot = slot_for(peers, id);
  if (slot == MR_PEERS || (slot < peers->count && !peers->list[slot].is_guess)) return;
  put(peers, slot, (mr_peer){id, host, port, 1, 0});
}

void mr_peers_move(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port) {
  for (uint32_t i = 0; i < peers->count; i++) {
    mr_peer *peer = &peers->list[i];
    if (peer->host == host && peer->port == port) peer->is_displaced = 1;
  }
  mr_peers_set(peers, id, host, port);
}

void mr_peers_forget(mr_peers *peers, uint32_t id) {
  const uint32_t slot = slot_of(peers, id);
  if (slot == peers->count) return;
  peers->count--;
  peers->list[slot] = peers->list[peers->count];
}
