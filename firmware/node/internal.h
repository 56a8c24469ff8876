/* What the files of the node share. */
#ifndef MR_NODE_INTERNAL_H
#define MR_NODE_INTERNAL_H

#include "node.h"

extern const metalraft_effects mr_node_effects;

/* A line for people. */
void mr_node_log(mr_node *node, const char *what, const char *why);

/* The node fails: the first reason stays. */
void mr_node_fail(mr_node *node, const char *what, const char *why);

/* Sends a message, in whatever datagrams the cluster has, or drops it. */
void mr_node_send(mr_node *node, uint32_t to, const uint8_t *message, uint32_t length);

/* The message in the datagram that was taken; NULL if there is none for this node. */
const uint8_t *mr_node_open(mr_node *node, uint32_t length, uint32_t *message_length);

/* Asks other nodes for the sessions that sealed datagrams want. */
void mr_node_greet(mr_node *node, uint64_t now);

/* Tells the platform where the members of the configuration in force are. */
void mr_node_locate(mr_node *node);

/* After a flush: installs a leader's image, or takes a snapshot if one is due. Answers whether the core was told of one:
 * then it has something to let out. */
int mr_node_snapshots(mr_node *node);

/* Takes the state of the durable image in place of the store's. Answers 0 or -1. */
int mr_node_load_image(mr_node *node);

/* Bytes of the member of a configuration that begins here. */
static inline uint32_t mr_member_size(const uint8_t *member) {
  return METALRAFT_MEMBER_SIZE + (member[METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH] + 7u) / 8u * 8u;
}

/* Whether the node begins with the members of its options, and not with what flash holds; says so if these are overruled. */
int mr_node_takes_founders(mr_node *node);

/* Makes them durable. Answers as the flash log does. */
int mr_node_keep_founders(mr_node *node);

/* Reads the configuration that the durable image begins with into the core's inbox; answers its length, 0 if none. */
uint32_t mr_node_image_configuration(mr_node *node);

/* Whether a message for this node is no message of the core, but an ask (asks.h); and what is done about one. */
int mr_node_is_ask(const uint8_t *message, uint32_t length);
void mr_node_ask(mr_node *node, const uint8_t *message, uint32_t length);

/* Forgets the asks of an earlier leadership. */
void mr_node_forget_asks(mr_node *node);

/* Outcomes. */
void mr_node_applied(mr_node *node, uint64_t index, uint64_t term, int answer);
void mr_node_reads(mr_node *node, uint64_t ticket, uint32_t answered);
void mr_node_sweep(mr_node *node, int stopped);

#endif
