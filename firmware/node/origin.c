/*
 * A cluster's origin tells it apart from clusters that were bootstrapped at another time or with other members. The log keeps it in
 * its headers, and members compare it in their hellos (hello.c). host/transport/udp/identity.ts has the same rules for Node.
 *
 *   | 16 bits: digest of the initial ids and roles | 1 bit: final | 15 bits: a random number |
 *                                                  |------------- the identity --------------|     A half that is 0 is not known.
 *
 * A final identity never changes, and only two final ones refuse each other. Members agree on it without an entry in the log:
 *
 *   1. A node that starts with an empty log draws a tentative identity.
 *   2. A node stores its leader's identity, or its lack of one, before it takes that leader's entries.
 *   3. A tentative identity becomes final when the node knows of a committed entry. Every later leader has that entry, and by
 *      rule 2 the same identity or none. Until then the leader takes no commands, so a node that may still change its
 *      identity has none in its log.
 *   4. A leader without an identity got its log from flash that stores none. It takes a member's final identity, or draws a final one
 *      once all members have shown in its term that they have none.
 *
 * The identities also tell a first start from an erased board, which has forgotten its votes and its entries. A node
 * with an empty log takes part in no election until all its members have shown their identities. If none is final, the
 * cluster is new. Otherwise the node neither campaigns nor votes, except for one of two voters: that candidate has all
 * committed entries, and nobody else could elect it. Its hello says so, since this node's list may be outdated.
 */
#include "crc32c.h"
#include "internal.h"

#define VALUE_BITS UINT32_C(0x7fff)
/* Withheld requests for votes after which that is logged. A member that only starts late has heard of its leader by then. */
#define REPORT_AFTER 8u

static uint32_t identity_of(uint32_t origin) { return origin & ~MR_ORIGIN_IDS; }

static uint32_t draw(const mr_node *node) { return node->platform->random(node->platform->context) % VALUE_BITS + 1; }

static void store(mr_node *node, uint32_t origin) {
  const int code = mr_flash_log_set_origin(&node->log, origin);
  if (code != MR_FLASH_OK) mr_node_fail(node, "flash", mr_flash_text(code));
}

static void store_identity(mr_node *node, uint32_t identity) { store(node, (node->log.origin & MR_ORIGIN_IDS) | identity); }

uint32_t mr_origin_of(const uint8_t *configuration) {
  uint32_t ids = 0;
  for (uint32_t i = 0; i < mr_configuration_count(configuration); i++) {
    ids = mr_crc32c(ids, mr_configuration_at(configuration, i), METALRAFT_MEMBER_OFFSET_ROLES + 1);
  }
  return (ids % UINT16_MAX + 1) << 16;
}

int mr_origins_have_same_ids(uint32_t one, uint32_t other) {
  return (one & MR_ORIGIN_IDS) == 0 || (other & MR_ORIGIN_IDS) == 0 || ((one ^ other) & MR_ORIGIN_IDS) == 0;
}

int mr_origins_match(uint32_t one, uint32_t other) {
  return mr_origins_have_same_ids(one, other) && (!mr_origin_is_final(one & other) || identity_of(one ^ other) == 0);
}

uint32_t mr_origin_first_identity(const mr_node *node, int has_members) {
  const uint32_t identity = identity_of(node->log.origin);
  if (mr_origin_is_final(identity)) return identity;
  /* The log may have been filled by firmware that stores no identity. */
  if (node->log.state.snapshot_index > 0) return 0;
  return identity == 0 && has_members && node->log.state.last == 0 ? draw(node) : identity;
}

static int is_of_term(const mr_hello *hello, uint64_t term) { return hello->term == (uint32_t)term; }

int mr_origin_is_shared(const mr_node *node, const mr_hello *hello) {
  const uint32_t own = node->log.origin;
  return identity_of(own ^ hello->origin) == 0 && (mr_origin_is_final(own) || is_of_term(hello, node->core.state->term));
}

/* Whether a leader's message shows that an entry is committed. */
static int shows_commit(const uint8_t *message, uint32_t length) {
  if (message[METALRAFT_HEADER_OFFSET_KIND] == METALRAFT_MESSAGE_KIND_INSTALL_SNAPSHOT) return 1;
  return length >= METALRAFT_MESSAGE_FORMAT_APPEND && mr_get_u64(message + METALRAFT_HEADER_SIZE + METALRAFT_APPEND_OFFSET_COMMIT) > 0;
}

/* Whether a hello is that of a member, and is not refused. */
static int is_of_member(const mr_node *node, const mr_hello *hello) {
  return hello->has_same_machine && mr_origins_match(node->log.origin, hello->origin) &&
         mr_node_member(node, hello->id) != NULL;
}

/* The other members, by their hellos: one that is silent or refused, or 0; and whether any has a final identity. */
typedef struct roll_call {
  uint32_t missing;
  int has_final;
} roll_call;

static roll_call call_roll(const mr_node *node) {
  roll_call roll = {0, 0};
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    const uint32_t id = mr_member_id(mr_node_member_at(node, i));
    const mr_hello *hello = mr_node_hello(node, id);
    if (id == node->options.plan.id) continue;
    if (hello == NULL || !is_of_member(node, hello)) roll.missing = id;
    else roll.has_final |= mr_origin_is_final(hello->origin);
  }
  return roll;
}

static int may_vote(const mr_node *node, const mr_hello *candidate) {
  if (node->log.state.last != 0 || candidate->is_one_of_two) return 1;
  /* A node that joins hears of a leader before it becomes a voter. */
  if (node->core.state->members == 0 && node->log.state.term != 0) return 1;
  const roll_call roll = call_roll(node);
  return roll.missing == 0 && !roll.has_final && !mr_origin_is_final(candidate->origin);
}

int mr_origin_is_one_of_two(const mr_node *node) {
  uint32_t voters = 0;
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    voters += (mr_member_roles(mr_node_member_at(node, i)) & METALRAFT_MEMBER_ROLE_LEARNER) == 0;
  }
  return voters == 2 && node->log.state.last != 0;
}

int mr_origin_admits(mr_node *node, const mr_hello *hello, const uint8_t *message, uint32_t length) {
  const uint32_t kind = message[METALRAFT_HEADER_OFFSET_KIND];
  const uint64_t term = mr_get_u64(message + METALRAFT_HEADER_OFFSET_TERM);
  const uint32_t own = node->log.origin;
  const int is_from_leader = kind == METALRAFT_MESSAGE_KIND_APPEND || kind == METALRAFT_MESSAGE_KIND_INSTALL_SNAPSHOT;
  if (kind == METALRAFT_MESSAGE_KIND_VOTE_REQUEST && !may_vote(node, hello)) return 0;
  if (mr_origin_is_final(own)) {
    /* A node with another tentative identity may be a member that has missed the bootstrap. It can follow, but never lead. */
    const int claims_lead = is_from_leader || kind == METALRAFT_MESSAGE_KIND_VOTE_REQUEST;
    return !claims_lead || identity_of(hello->origin) == 0 || ((own ^ hello->origin) & VALUE_BITS) == 0;
  }
  if (!is_from_leader || term < node->core.state->term) return 1;
  if (hello->kind == MR_PEER_KEEPS_IDENTITY && !is_of_term(hello, term)) return 0;
  const int is_new = own == 0 && node->core.state->members == 0 && node->log.state.last == 0;
  const uint32_t final = shows_commit(message, length) && identity_of(hello->origin) != 0 ? MR_ORIGIN_FINAL : 0;
  store(node, ((is_new ? hello->origin : own) & MR_ORIGIN_IDS) | identity_of(hello->origin) | final);
  return 1;
}

/* The final identity of a member; 0 if none has shown one. An earlier term's may have been lost since. */
static uint32_t identity_of_members(const mr_node *node) {
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    const mr_hello *hello = &node->hellos[i];
    const int counts = hello->kind != MR_PEER_KEEPS_IDENTITY || is_of_term(hello, node->core.state->term);
    if (counts && mr_origin_is_final(hello->origin) && is_of_member(node, hello)) return identity_of(hello->origin);
  }
  return 0;
}

/* Whether all other members have shown in this term that they have no identity. */
static int members_lack_identity(const mr_node *node) {
  uint32_t count = mr_node_member(node, node->options.plan.id) != NULL;
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    const mr_hello *hello = &node->hellos[i];
    const int has_shown = hello->kind == MR_PEER_KEEPS_NONE || (hello->kind == MR_PEER_KEEPS_IDENTITY && mr_origin_is_shared(node, hello));
    count += has_shown && hello->id != node->options.plan.id && is_of_member(node, hello);
  }
  return count == node->core.state->members;
}

void mr_origin_tick(mr_node *node) {
  const metalraft_node *state = node->core.state;
  const uint32_t identity = identity_of(node->log.origin);
  if (mr_origin_is_final(identity) || state->commit == 0) return;
  if (identity != 0) {
    store_identity(node, MR_ORIGIN_FINAL | identity);
  } else if (state->role == METALRAFT_ROLE_LEADER) {
    const uint32_t shown = identity_of_members(node);
    store_identity(node, shown == 0 && members_lack_identity(node) ? MR_ORIGIN_FINAL | draw(node) : shown);
  }
}

int mr_origin_is_tentative(uint32_t origin) { return identity_of(origin) != 0 && !mr_origin_is_final(origin); }

int mr_origin_may_campaign(mr_node *node) {
  if (node->log.state.last != 0) return 1;
  const roll_call roll = call_roll(node);
  if (roll.missing == 0 && !roll.has_final) return 1;
  if (++node->withheld_votes != REPORT_AFTER) return 0;
  if (!roll.has_final) {
    mr_node_log(node, "this node waits for node %lu, because a new cluster needs all listed members at its first "
                      "start. Switch that node on, or leave it out of `members`", (unsigned long)roll.missing);
  } else {
    mr_node_log(node, "this node's log is empty, and another member's is that of an existing cluster: it waits for "
                      "that cluster's leader. To create a new one, erase the logs of all members");
  }
  return 0;
}
