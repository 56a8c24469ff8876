/*
 * Configurations in wire form (docs/reference/abi.md): a count, and then the members in the order of their ids.
 *
 *   | u32 count, u32 flags | u32 id, u8 roles, u8 priority, u8 length, 0 | address, padded to 8 | u32 id, ...
 */
#ifndef MR_CONFIGURATION_H
#define MR_CONFIGURATION_H

#include <stdint.h>

#include "bytes.h"
#include "metalraft_abi.h"

static inline uint32_t mr_member_id(const uint8_t *member) { return mr_get_u32(member); }
static inline uint32_t mr_member_roles(const uint8_t *member) { return member[METALRAFT_MEMBER_OFFSET_ROLES]; }
static inline const uint8_t *mr_member_address(const uint8_t *member) { return member + METALRAFT_MEMBER_SIZE; }
static inline uint32_t mr_member_address_length(const uint8_t *member) {
  return member[METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH];
}
static inline uint32_t mr_member_size(const uint8_t *member) {
  return METALRAFT_MEMBER_SIZE + (mr_member_address_length(member) + 7u) / 8u * 8u;
}

static inline uint32_t mr_configuration_count(const uint8_t *configuration) { return mr_get_u32(configuration); }

/* Bytes of the configuration at the start of `length` bytes; 0 if no whole one is there. */
uint32_t mr_configuration_length(const uint8_t *bytes, uint32_t length);

/* The member at a position up to the count, where the configuration ends. */
const uint8_t *mr_configuration_at(const uint8_t *configuration, uint32_t position);

/* NULL if no member has the id. */
const uint8_t *mr_configuration_find(const uint8_t *configuration, uint32_t id);

/* Adds a member whose id is new, and returns the new length; 0 if that would be above `capacity`. */
uint32_t mr_configuration_add(uint8_t *configuration, uint32_t capacity, uint32_t id, uint32_t roles, const char *address);

/* Removes a member that is there, and returns the new length. */
uint32_t mr_configuration_remove(uint8_t *configuration, uint32_t id);

#endif
