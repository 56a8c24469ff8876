/*
 * Where the other members are. An id says who a member is; an address only says where to try. The later source counts:
 *
 *   1. the configuration in the log
 *   2. the members of the settings, until the configuration moves or removes that member
 *   3. with a key: the source of the agreement to a handshake, which has this node's latest challenge and so is no recording
 *
 * With a key, a member that stops responding gets that handshake by broadcast, and one that speaks from another address gets it
 * there. Nothing is written to flash. host/transport/udp/routes.ts has the same rules for Node.
 */
#include <string.h>

#include "crc32c.h"
#include "internal.h"

/* Datagrams without a response after which a member's silence is timed. One alone may be a response itself. */
#define SILENT_AFTER 2u
/* In ms: the silence before the first search, the time from one search to the next, and from one challenge to the next. */
#define SILENCE 1000u
#define SEARCH_INTERVAL 2000u
#define CHALLENGE_INTERVAL 200u
/* Searches in vain after which that is logged, and the member is tried at its first address again. */
#define LOST_AFTER 8u

static uint8_t *settings_of(mr_node *node) { return (uint8_t *)node->settings; }

/* A peer's route; with the id 0, a free one. */
static mr_route *route_of(mr_node *node, uint32_t id) {
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    if (node->routes[i].id == id) return &node->routes[i];
  }
  return NULL;
}

/* A digest of an address's "host:port". */
static uint32_t digest_of(const uint8_t *address, uint32_t length) {
  const uint8_t *comma = memchr(address, ',', length);
  return mr_crc32c(0, address, comma == NULL ? length : (uint32_t)(comma - address));
}

static uint32_t digest_of_member(const uint8_t *member) {
  return digest_of(mr_member_address(member), mr_member_address_length(member));
}

void mr_routes_start(mr_node *node) {
  const uint32_t length = node->options.bootstrap_length;
  if (length > 0 && length <= sizeof node->settings) memcpy(node->settings, node->options.bootstrap, length);
  node->is_joining = node->core.state->members == 0;
}

const uint8_t *mr_node_located(const mr_node *node, const uint8_t *member) {
  const uint8_t *set = mr_configuration_find((const uint8_t *)node->settings, mr_member_id(member));
  return set != NULL && mr_member_address_length(set) > 0 && digest_of_member(set) != digest_of_member(member) ? set : member;
}

static void locate(mr_node *node, const uint8_t *member) {
  const uint8_t *located = mr_node_located(node, member);
  const unsigned long id = mr_member_id(member);
  const uint32_t length = mr_member_address_length(located);
  const char *address = (const char *)mr_member_address(located);
  if (length > 0 && !node->platform->locate(node->platform->context, mr_member_id(member), mr_member_address(located), length)) {
    mr_node_log(node, "the address of node %lu, \"%.*s\", cannot be used", id, (int)length, address);
  } else if (located != member) {
    mr_node_log(node, "node %lu is at %.*s by the settings, which override the log", id, (int)length, address);
  }
}

/* Frees the routes that the configuration has made outdated. */
static void forget_outdated(mr_node *node) {
  for (mr_route *route = node->routes; route < node->routes + MR_NODE_PEERS; route++) {
    const uint8_t *member = mr_node_member(node, route->id);
    if (route->id == 0 || (member != NULL && digest_of_member(member) == route->address)) continue;
    if (mr_configuration_find(settings_of(node), route->id) != NULL) mr_configuration_remove(settings_of(node), route->id);
    if (member == NULL) node->platform->locate(node->platform->context, route->id, NULL, 0);
    route->id = 0;
  }
}

void mr_routes_update(mr_node *node) {
  /* The configurations from before its own addition may be years old: until then, a node responds to its peers' sources. */
  if (node->is_joining && mr_node_member(node, node->options.plan.id) == NULL) return;
  node->is_joining = 0;
  forget_outdated(node);
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    const uint8_t *member = mr_node_member_at(node, i);
    const uint32_t id = mr_member_id(member);
    mr_route *route = route_of(node, 0);
    if (id == node->options.plan.id || route_of(node, id) != NULL) continue;
    if (route != NULL) *route = (mr_route){.id = id, .address = digest_of_member(member)};
    locate(node, member);
  }
}

int mr_routes_add(mr_node *node, uint32_t id, const uint8_t *address, uint32_t length) {
  const uint32_t digest = digest_of(address, length);
  mr_route *route = route_of(node, id);
  if (route != NULL && route->address == digest) return 1;
  if (route == NULL) route = route_of(node, 0);
  if (route != NULL) *route = (mr_route){.id = id, .address = digest};
  return node->platform->locate(node->platform->context, id, address, length);
}

void mr_routes_sent(mr_node *node, uint32_t to) {
  mr_route *route = route_of(node, to);
  if (route == NULL) return;
  if (route->unanswered == SILENT_AFTER) route->is_missed = mr_node_now(node) >= route->search_at;
  else if (++route->unanswered == SILENT_AFTER) route->search_at = mr_node_now(node) + SILENCE;
}

void mr_routes_heard(mr_node *node, const mr_aead_opened *opened) {
  const mr_platform *platform = node->platform;
  const uint64_t now = mr_node_now(node);
  const uint32_t from = opened->from;
  const int is_agreement = opened->proof == MR_AEAD_ROUND_TRIP && now - opened->challenged_at < SILENCE;
  mr_route *route = route_of(node, from);
  uint8_t handshake[MR_AEAD_HANDSHAKE];
  if (route == NULL) return;
  const int is_elsewhere = platform->move != NULL && platform->last_sender(platform->context) != from;
  if (is_elsewhere && !is_agreement) {
    if (now < route->challenge_at || mr_aead_challenge(node->options.aead, from, now, handshake) == 0) return;
    route->challenge_at = now + CHALLENGE_INTERVAL;
    platform->reply(platform->context, handshake, sizeof handshake);
    return;
  }
  route->unanswered = 0;
  route->searches = 0;
  route->is_missed = 0;
  if (!is_elsewhere) return;
  platform->move(platform->context, from);
  mr_node_log(node, "node %lu is found at another address", (unsigned long)from);
}

static void search(mr_node *node, mr_route *route, uint64_t now) {
  const mr_platform *platform = node->platform;
  const uint8_t *member = mr_node_member(node, route->id);
  uint8_t handshake[MR_AEAD_HANDSHAKE];
  route->is_missed = 0;
  route->search_at = now + SEARCH_INTERVAL;
  if (route->searches <= LOST_AFTER && ++route->searches == LOST_AFTER && member != NULL) {
    mr_node_log(node, "node %lu does not respond. If it has moved to another network, set `members`", (unsigned long)route->id);
    locate(node, member);
  }
  if (platform->broadcast == NULL || mr_aead_challenge(node->options.aead, route->id, now, handshake) == 0) return;
  platform->broadcast(platform->context, route->id, handshake, sizeof handshake);
}

void mr_routes_tick(mr_node *node, uint64_t now) {
  for (mr_route *route = node->routes; route < node->routes + MR_NODE_PEERS; route++) {
    if (route->id != 0 && route->is_missed) search(node, route, now);
  }
}
