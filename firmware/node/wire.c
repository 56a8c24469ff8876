/*
 * Datagrams of the node: plain frames, or sealed ones if the cluster has a key. Which of them leave and which are listened to
 * is decided here and nowhere else.
 */
#include "bytes.h"
#include "internal.h"

void mr_node_send(mr_node *node, uint32_t to, const uint8_t *message, uint32_t length) {
  const mr_platform *platform = node->platform;
  mr_seal *seal = node->options.seal;
  uint32_t bytes;
  if (seal != NULL) {
    bytes = mr_seal_wrap(seal, to, message, length, node->datagram, sizeof node->datagram);
    if (bytes > 0) platform->send(platform->context, to, node->datagram, bytes);
    if (bytes > 0 || !node->options.unsealed_too) return;
  }
  bytes = mr_frame_wrap(node->datagram, sizeof node->datagram, message, length);
  if (bytes > 0) platform->send(platform->context, to, node->datagram, bytes);
}

void mr_node_greet(mr_node *node, uint64_t now) {
  const mr_platform *platform = node->platform;
  uint8_t question[MR_SEAL_HANDSHAKE];
  if (node->options.seal == NULL) return;
  for (uint32_t to; (to = mr_seal_handshake(node->options.seal, now, question)) != 0;) {
    platform->send(platform->context, to, question, sizeof question);
  }
}

static const uint8_t *drop(mr_node *node, const char *why) {
  node->counts.dropped++;
  node->drop_reason = why;
  return NULL;
}

static const uint8_t *open_sealed(mr_node *node, uint32_t length, uint32_t *message_length) {
  const mr_platform *platform = node->platform;
  mr_seal_opened opened;
  const mr_seal_answer answer = mr_seal_open(node->options.seal, node->datagram, length, &opened);
  if (answer == MR_SEAL_REFUSED) return drop(node, "forged, repeated, or sealed with a key that this node does not have");
  if (answer == MR_SEAL_UNKNOWN) mr_seal_want(node->options.seal, platform->sender(platform->context));
  else if (opened.reply_length > 0) platform->reply(platform->context, opened.reply, opened.reply_length);
  if (answer != MR_SEAL_MESSAGE) return NULL;
  if (opened.length > node->options.plan.max_message) return drop(node, mr_frame_text(MR_FRAME_OVERSIZED));
  const int is_own = opened.length >= METALRAFT_HEADER_SIZE &&
                     mr_get_u32(opened.message + METALRAFT_HEADER_OFFSET_FROM) == opened.from;
  *message_length = opened.length;
  return is_own ? opened.message : drop(node, "of a node that speaks for another");
}

const uint8_t *mr_node_open(mr_node *node, uint32_t length, uint32_t *message_length) {
  const uint8_t *message;
  const int is_sealed = mr_seal_is_sealed(node->datagram, length);
  if (is_sealed && node->options.seal != NULL) return open_sealed(node, length, message_length);
  if (is_sealed) return drop(node, "encrypted, and this node has no key: give all members the same");
  if (node->options.seal != NULL && !node->options.unsealed_too) return drop(node, "not encrypted, as this cluster's are");
  const mr_frame_answer answer =
      mr_frame_open(node->datagram, length, node->options.plan.max_message, &message, message_length);
  return answer == MR_FRAME_OK ? message : drop(node, mr_frame_text(answer));
}
