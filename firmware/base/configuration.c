#include "configuration.h"

#include <string.h>

uint32_t mr_configuration_length(const uint8_t *bytes, uint32_t length) {
  if (length < METALRAFT_CONFIGURATION_SIZE) return 0;
  uint32_t at = METALRAFT_CONFIGURATION_SIZE;
  for (uint32_t left = mr_configuration_count(bytes); left > 0; left--) {
    if (length - at < METALRAFT_MEMBER_SIZE || length - at < mr_member_size(bytes + at)) return 0;
    at += mr_member_size(bytes + at);
  }
  return at;
}

const uint8_t *mr_configuration_at(const uint8_t *configuration, uint32_t position) {
  const uint8_t *member = configuration + METALRAFT_CONFIGURATION_SIZE;
  for (; position > 0; position--) member += mr_member_size(member);
  return member;
}

/* The offset of the first member whose id is not below `id`, or of the end. */
static uint32_t offset_of(const uint8_t *configuration, uint32_t id) {
  const uint8_t *member = configuration + METALRAFT_CONFIGURATION_SIZE;
  for (uint32_t left = mr_configuration_count(configuration); left > 0 && mr_member_id(member) < id; left--) {
    member += mr_member_size(member);
  }
  return (uint32_t)(member - configuration);
}

static uint32_t length_of(const uint8_t *configuration) { return mr_configuration_length(configuration, UINT32_MAX); }

const uint8_t *mr_configuration_find(const uint8_t *configuration, uint32_t id) {
  const uint32_t at = offset_of(configuration, id);
  return at < length_of(configuration) && mr_member_id(configuration + at) == id ? configuration + at : NULL;
}

uint32_t mr_configuration_add(uint8_t *configuration, uint32_t capacity, uint32_t id, uint32_t roles, const char *address) {
  const size_t address_length = strlen(address);
  const uint32_t size = METALRAFT_MEMBER_SIZE + (uint32_t)(address_length + 7) / 8 * 8;
  const uint32_t length = length_of(configuration);
  if (address_length > UINT8_MAX || length + size > capacity) return 0;
  const uint32_t at = offset_of(configuration, id);
  uint8_t *member = configuration + at;
  memmove(member + size, member, length - at);
  memset(member, 0, size);
  mr_put_u32(member, id);
  member[METALRAFT_MEMBER_OFFSET_ROLES] = (uint8_t)roles;
  member[METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH] = (uint8_t)address_length;
  memcpy(member + METALRAFT_MEMBER_SIZE, address, address_length);
  mr_put_u32(configuration, mr_configuration_count(configuration) + 1);
  return length + size;
}

uint32_t mr_configuration_remove(uint8_t *configuration, uint32_t id) {
  const uint32_t length = length_of(configuration);
  const uint32_t at = offset_of(configuration, id);
  const uint32_t size = mr_member_size(configuration + at);
  memmove(configuration + at, configuration + at + size, length - at - size);
  mr_put_u32(configuration, mr_configuration_count(configuration) - 1);
  return length - size;
}
