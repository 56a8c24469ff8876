/*
 * A cluster's origin tells it apart from clusters that were founded at another time or with other members. The log keeps it in
 * its headers, and members compare it in their hellos (hello.c). A half that is 0 is not known.
 *
 *   | 16 bits: digest of the initial ids and roles | 0 | 15 bits: digest of the whole list, with addresses |   before the founding
 *   | the same                                     | 1 | 15 bits: the identity                            |   after it
 *
 * The identity is drawn by the leader that has both written and committed the log's first entry. A cluster has at most one such
 * leader, so no agreement is needed. The other boards take the identity from their leader. If the first leader is no board, or has
 * older firmware, the cluster keeps the digest.
 */
#include "crc32c.h"
#include "internal.h"

#define IS_DRAWN UINT32_C(0x8000)
#define VALUE_BITS UINT32_C(0x7fff)

static uint32_t half_of(uint32_t crc) { return crc % UINT16_MAX + 1; }

uint32_t mr_origin_of(const uint8_t *configuration) {
  uint32_t ids = 0;
  for (uint32_t i = 0; i < mr_configuration_count(configuration); i++) {
    ids = mr_crc32c(ids, mr_configuration_at(configuration, i), METALRAFT_MEMBER_OFFSET_ROLES + 1);
  }
  const uint32_t list = mr_crc32c(0, configuration, mr_configuration_length(configuration, UINT32_MAX));
  return half_of(ids) << 16 | (half_of(list) & VALUE_BITS);
}

int mr_origin_is_drawn(uint32_t origin) { return (origin & IS_DRAWN) != 0; }

static int halves_differ(uint32_t one, uint32_t other, uint32_t half) {
  return (one & half) != 0 && (other & half) != 0 && (one & half) != (other & half);
}

int mr_origins_match(uint32_t one, uint32_t other) {
  if (halves_differ(one, other, MR_ORIGIN_IDS)) return 0;
  return mr_origin_is_drawn(one) != mr_origin_is_drawn(other) || !halves_differ(one, other, ~MR_ORIGIN_IDS);
}

void mr_origin_store(mr_node *node, uint32_t origin) {
  const int code = mr_flash_log_set_origin(&node->log, origin);
  if (code != MR_FLASH_OK) mr_node_fail(node, "flash", mr_flash_text(code));
}

/* A member's origin as its latest hello has it; 0 if the peer is no member, or is refused. */
static uint32_t origin_of_member(const mr_node *node, const mr_hello *hello) {
  const int is_admitted = hello->has_same_machine && mr_origins_match(node->log.origin, hello->origin);
  return is_admitted && mr_node_member(node, hello->id) != NULL ? hello->origin : 0;
}

void mr_origin_tick(mr_node *node) {
  const metalraft_node *state = node->core.state;
  if (mr_origin_is_drawn(node->log.origin) || node->log.state.last == 0) return;
  if (state->role == METALRAFT_ROLE_LEADER && state->term == node->founding_term && state->commit > 0) {
    const uint32_t drawn = node->platform->random(node->platform->context) & VALUE_BITS;
    mr_origin_store(node, (node->log.origin & MR_ORIGIN_IDS) | IS_DRAWN | drawn);
  }
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    const mr_hello *hello = &node->hellos[i];
    if (hello->id == state->leader && mr_origin_is_drawn(origin_of_member(node, hello))) mr_origin_store(node, hello->origin);
  }
}

int mr_origin_may_campaign(const mr_node *node) {
  if (node->log.state.last != 0) return 1;
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    if (mr_origin_is_drawn(origin_of_member(node, &node->hellos[i]))) return 0;
  }
  return 1;
}
