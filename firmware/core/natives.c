/*
 * The five traits as native functions, one for each import, under their import modules. Each finds the node whose flush
 * runs, checks that the core's pointers lie in linear memory, joins the words of 64-bit numbers and calls the
 * node's effect. A failed check is a bug of the core or of the host, and traps.
 */

#include "internal.h"

#include <stddef.h>

static uint64_t join(uint32_t low, uint32_t high) {
  return (uint64_t)high << 32 | low;
}

static metalraft_core *core_of(void *environment) {
  return (metalraft_core *)(void *)mr_instance_of(environment);
}

/* The node whose flush runs; NULL, and a trap, if there is none or it is another. */
static metalraft_core_node *flushing(void *environment, uint32_t handle) {
  metalraft_core *core = core_of(environment);
  if (core->current != NULL && core->current->handle == handle) return core->current;
  mr_instance_trap(&core->instance, "an import was called outside of a flush");
  return NULL;
}

/* Where bytes of linear memory lie; NULL, and a trap, if they do not. Reading no bytes needs no address. */
static uint8_t *host_pointer(void *environment, uint32_t address, uint32_t length) {
  metalraft_core *core = core_of(environment);
  const uint32_t size = core->instance.memory_bytes;
  if (address <= size && length <= size - address) return core->instance.memory + address;
  mr_instance_trap(&core->instance, "an import was handed bytes outside of memory");
  return NULL;
}

int32_t mr_import_storage_hardState(void *environment, uint32_t handle, uint32_t term_low, uint32_t term_high,
                                    uint32_t vote) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node == NULL) return METALRAFT_STORAGE_RESULT_FAILED;
  return node->effects->hard_state(node->context, join(term_low, term_high), vote);
}

int32_t mr_import_storage_truncate(void *environment, uint32_t handle, uint32_t from_low, uint32_t from_high) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node == NULL) return METALRAFT_STORAGE_RESULT_FAILED;
  return node->effects->truncate(node->context, join(from_low, from_high));
}

int32_t mr_import_storage_append(void *environment, uint32_t handle, uint32_t first_low, uint32_t first_high,
                                 uint32_t count, uint32_t term_low, uint32_t term_high, uint32_t entries,
                                 uint32_t length) {
  metalraft_core_node *node = flushing(environment, handle);
  const uint8_t *bytes = host_pointer(environment, entries, length);
  if (node == NULL || bytes == NULL) return METALRAFT_STORAGE_RESULT_FAILED;
  uint64_t first = join(first_low, first_high);
  return node->effects->append(node->context, first, count, join(term_low, term_high), bytes, length);
}

int32_t mr_import_storage_compact(void *environment, uint32_t handle, uint32_t index_low, uint32_t index_high) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node == NULL) return METALRAFT_STORAGE_RESULT_FAILED;
  return node->effects->compact(node->context, join(index_low, index_high));
}

int32_t mr_import_storage_read(void *environment, uint32_t handle, uint32_t index_low, uint32_t index_high,
                               uint32_t count, uint32_t into, uint32_t capacity) {
  metalraft_core_node *node = flushing(environment, handle);
  uint8_t *bytes = host_pointer(environment, into, capacity);
  if (node == NULL || bytes == NULL) return METALRAFT_STORAGE_RESULT_FAILED;
  return node->effects->read(node->context, join(index_low, index_high), count, bytes, capacity);
}

void mr_import_transport_send(void *environment, uint32_t handle, uint32_t to, uint32_t message, uint32_t length,
                              uint32_t barrier) {
  metalraft_core_node *node = flushing(environment, handle);
  const uint8_t *bytes = host_pointer(environment, message, length);
  if (node != NULL && bytes != NULL) node->effects->send(node->context, to, bytes, length, barrier);
}

void mr_import_timer_arm(void *environment, uint32_t handle, uint32_t kind, uint32_t delay, uint32_t jitter) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node != NULL) node->effects->arm(node->context, kind, delay, jitter);
}

void mr_import_timer_cancel(void *environment, uint32_t handle, uint32_t kind) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node != NULL) node->effects->cancel(node->context, kind);
}

int32_t mr_import_machine_apply(void *environment, uint32_t handle, uint32_t index_low, uint32_t index_high,
                                uint32_t term_low, uint32_t term_high, uint32_t command, uint32_t length) {
  metalraft_core_node *node = flushing(environment, handle);
  const uint8_t *bytes = host_pointer(environment, command, length);
  if (node == NULL || bytes == NULL) return -1;
  uint64_t index = join(index_low, index_high);
  return node->effects->apply(node->context, index, join(term_low, term_high), bytes, length);
}

int32_t mr_import_machine_readSnapshot(void *environment, uint32_t handle, uint32_t index_low, uint32_t index_high,
                                       uint32_t offset_low, uint32_t offset_high, uint32_t into, uint32_t capacity,
                                       uint32_t witness) {
  metalraft_core_node *node = flushing(environment, handle);
  uint8_t *bytes = host_pointer(environment, into, capacity);
  if (node == NULL || bytes == NULL) return METALRAFT_SNAPSHOT_RESULT_FAILED;
  uint64_t offset = join(offset_low, offset_high);
  return node->effects->read_snapshot(node->context, join(index_low, index_high), offset, bytes, capacity, witness);
}

int32_t mr_import_machine_writeSnapshot(void *environment, uint32_t handle, uint32_t index_low, uint32_t index_high,
                                        uint32_t term_low, uint32_t term_high, uint32_t offset_low,
                                        uint32_t offset_high, uint32_t bytes, uint32_t length, uint32_t last) {
  metalraft_core_node *node = flushing(environment, handle);
  const uint8_t *chunk = host_pointer(environment, bytes, length);
  if (node == NULL || chunk == NULL) return METALRAFT_SNAPSHOT_RESULT_FAILED;
  uint64_t index = join(index_low, index_high);
  uint64_t offset = join(offset_low, offset_high);
  return node->effects->write_snapshot(node->context, index, join(term_low, term_high), offset, chunk, length, last);
}

void mr_import_machine_reads(void *environment, uint32_t handle, uint32_t ticket_low, uint32_t ticket_high,
                             uint32_t index_low, uint32_t index_high, uint32_t is_confirmed) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node == NULL) return;
  node->effects->reads(node->context, join(ticket_low, ticket_high), join(index_low, index_high), is_confirmed);
}

void mr_import_observer_event(void *environment, uint32_t handle, uint32_t kind, uint32_t first_low,
                              uint32_t first_high, uint32_t second_low, uint32_t second_high) {
  metalraft_core_node *node = flushing(environment, handle);
  if (node == NULL) return;
  node->effects->event(node->context, kind, join(first_low, first_high), join(second_low, second_high));
}

/* An interpreter finds the functions by these tables; compiled code calls them by name. */
#define STORAGE(name, signature) {#name, (void *)mr_import_storage_##name, signature, NULL},
#define TRANSPORT(name, signature) {#name, (void *)mr_import_transport_##name, signature, NULL},
#define TIMER(name, signature) {#name, (void *)mr_import_timer_##name, signature, NULL},
#define MACHINE(name, signature) {#name, (void *)mr_import_machine_##name, signature, NULL},
#define OBSERVER(name, signature) {#name, (void *)mr_import_observer_##name, signature, NULL},
static mr_import storage_symbols[] = {METALRAFT_IMPORTS_STORAGE(STORAGE)};
static mr_import transport_symbols[] = {METALRAFT_IMPORTS_TRANSPORT(TRANSPORT)};
static mr_import timer_symbols[] = {METALRAFT_IMPORTS_TIMER(TIMER)};
static mr_import machine_symbols[] = {METALRAFT_IMPORTS_MACHINE(MACHINE)};
static mr_import observer_symbols[] = {METALRAFT_IMPORTS_OBSERVER(OBSERVER)};

#define REGISTER(module) \
  mr_engine_register(#module, module##_symbols, sizeof module##_symbols / sizeof module##_symbols[0])

int metalraft_register_imports(void) {
  return REGISTER(storage) && REGISTER(transport) && REGISTER(timer) && REGISTER(machine) && REGISTER(observer);
}
