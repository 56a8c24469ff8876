/*
 * The machine trait: the application's replicated state machine.
 *
 * Every member applies the same commands in the same order. So `apply` may depend only on the state, the command and its index:
 * no clock, no randomness, no I/O. All functions run on the node's thread, one at a time, and must not call the node.
 *
 * A function returns a code. 0 is success. A positive code is a result like any other, and is the same on all members. A negative
 * code of `apply` means that this member cannot continue, and stops it.
 */
#ifndef METALRAFT_MACHINE_H
#define METALRAFT_MACHINE_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The longest result of a command. A leader keeps the latest results, for members that repeat a forwarded command. */
#define METALRAFT_RESULT_BYTES 64u

/* The output buffer for a result. `length` is 0 on entry. */
typedef struct metalraft_buffer {
  uint8_t *bytes;
  uint32_t capacity;
  uint32_t length;
} metalraft_buffer;

/* Takes a snapshot in pieces of any size: writer->write(writer, bytes, length). */
typedef struct metalraft_writer {
  void (*write)(struct metalraft_writer *writer, const void *bytes, uint32_t length);
} metalraft_writer;

/* Hands out a snapshot of `length` bytes in pieces: reader->read(reader, into, length) returns 0, or -1 beyond the end. */
typedef struct metalraft_reader {
  int (*read)(struct metalraft_reader *reader, void *into, uint32_t length);
  uint32_t length;
} metalraft_reader;

/*
 * A node puts an envelope before each command of a typed .wasm machine. Little-endian:
 *
 *   | u32 magic | u32 member | u64 time | u64 id | u64 floor |
 */
#define METALRAFT_ENVELOPE_MAGIC 0x32524dffu
/* This bit of the time says that it is the date. It is set only for a machine that reads it. */
#define METALRAFT_TIME_IS_DATE (UINT64_C(1) << 63)
enum {
  METALRAFT_ENVELOPE_MEMBER = 4,
  METALRAFT_ENVELOPE_TIME = 8,
  METALRAFT_ENVELOPE_ID = 16,
  METALRAFT_ENVELOPE_FLOOR = 24,
  METALRAFT_ENVELOPE_BYTES = 32
};

/*
 * The command did not run: its `floor` is below the log index of its member's previous command. The node resends it
 * with a higher floor.
 */
#define METALRAFT_CODE_STALE 4
/* This attempt did not run, but an earlier one may have: the member's session was evicted. */
#define METALRAFT_CODE_FORGOTTEN 5

/* The length of the entry at which members switch to the next machine. */
#define METALRAFT_SWITCH_BYTES 48u

/* Updated by each `start`, `apply` and `restore`. */
typedef struct metalraft_machine_status {
  /* Whether commands need an envelope. */
  int is_typed;
  /* The machine's name after the pending upgrade; NULL if none is pending. */
  const char *next;
  /* The time of the last command, and the time at which a timer is due; UINT64_MAX if none is. In ms. */
  uint64_t time;
  uint64_t due;
  /* The latest time at which any timer is due; 0 if none is set. */
  uint64_t last_due;
  /* Whether the machine reads METALRAFT_TIME_IS_DATE. */
  int reads_date;
} metalraft_machine_status;

/* Sessions, time and upgrades, which .wasm machines have. */
typedef struct metalraft_machine_extension {
  const metalraft_machine_status *status;
  /* Returns a positive code if this member must not submit the command, which has no envelope yet. */
  int32_t (*admit)(void *context, const uint8_t *command, uint32_t length);
  /*
   * Dry-runs the migration. On success, returns 0 and fills `entry` with the log entry that activates the upgrade. That
   * entry is valid only at `index`.
   */
  int32_t (*rehearse)(void *context, uint64_t index, uint8_t entry[METALRAFT_SWITCH_BYTES]);
  /* For deployments. NULL in any machine but the firmware's own. */
  const struct mr_versions *versions;
} metalraft_machine_extension;

typedef struct metalraft_machine {
  /* Members refuse each other unless their machines have the same name. Put a version in it, such as "thermostat 2". */
  const char *name;
  /* The longest snapshot. Flash keeps room for two. */
  uint32_t max_snapshot_bytes;
  /* The first argument of every function. */
  void *context;
  /* Sets the initial state. Called at every start of the node. */
  int32_t (*start)(void *context);
  /* Applies a committed command. Return a positive code for an invalid command. */
  int32_t (*apply)(void *context, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result);
  /* Reads the state, and does not change it. */
  int32_t (*query)(void *context, const uint8_t *query, uint32_t length, metalraft_buffer *result);
  /* Writes the state. Equal states must give equal bytes: their SHA-256 is the digest that members show. */
  void (*snapshot)(void *context, metalraft_writer *writer);
  /* Replaces the state. Any code but 0 stops the member. */
  int32_t (*restore)(void *context, metalraft_reader *reader);

  /* The rest may be NULL. */

  /* Releases what `start` took. */
  void (*stop)(void *context);
  /* Returns a human-readable description of a code. */
  const char *(*describe)(void *context, int32_t code);
  /* Lets the leader keep a forwarded command out of the log: returns a positive code, and sets a hint for the operator. */
  int32_t (*check)(void *context, const uint8_t *command, uint32_t length, const char **hint);
  /* The number of items in the state, which `status` shows as "keys". */
  uint32_t (*count)(void *context);
  /* If this is set, `apply` and `restore` may change the string that `name` points to. */
  const metalraft_machine_extension *extension;
} metalraft_machine;

/* The name of the key-value store. A member that sends no handshake is assumed to run it (node/hello.c). */
#define METALRAFT_STORE_NAME "kv"

/* The outcome of a command. */
typedef enum metalraft_outcome {
  /* It is committed and was applied, once. */
  METALRAFT_DONE = 0,
  /* It has not taken effect and never will: it is safe to repeat. */
  METALRAFT_NOT_DONE = 1,
  /* It may have taken effect, or may yet. */
  METALRAFT_UNKNOWN = 2
} metalraft_outcome;

/* The key-value store of `metalraft serve`, with room for 4 KiB. A program has one. */
const metalraft_machine *metalraft_store_machine(void);

/*
 * Creates a machine from a file that `metalraft machine build` wrote; `bytes` must stay valid. It is a singleton: while
 * a member is running it, this returns the same instance.
 */
const metalraft_machine *metalraft_wasm_machine(const uint8_t *bytes, uint32_t length);

/* The machine of a program that is built with METALRAFT_MACHINE_SOURCES, for Linux and the emulated board. */
const metalraft_machine *metalraft_app_machine(void);

#ifdef __cplusplus
}
#endif

#endif
