/*
 * Boards in one process: the core under WAMR, flash models, and a network and a clock that a test moves by hand. Nothing
 * happens by itself and nothing is drawn but from a seed, so every run is the same. A mistake of the test ends the process with a line.
 */
#ifndef CLUSTER_H
#define CLUSTER_H

#include "kv_machine.h"
#include "node.h"
#include "nor_model.h"

#define CLUSTER_BOARDS 4u
#define CLUSTER_SECTORS NOR_MAX_SECTORS
/* Of both slots together. */
#define CLUSTER_SLOT_SECTORS 16u
/* In ms. */
#define CLUSTER_HEARTBEAT 100u
/* Entries that are kept before a snapshot. */
#define CLUSTER_KEPT 4u

/* Opens the core, with no boards, and with all links as they should be. */
void cluster_open(void);
/* Ends all boards, and closes the core. */
void cluster_close(void);

/* Starts a board on blank flash of so many sectors of 4 KiB, at most CLUSTER_SECTORS; the members it knows of are 1 to
 * `members`, none if that is 0. */
void cluster_start(uint32_t id, uint32_t members, uint32_t sectors);
/* Takes a board's power away and gives it back: its flash stays, and what waits for it is lost. */
void cluster_restart(uint32_t id);
/* A board loses its power in the middle of a later write or erase, and then does nothing until it is restarted. */
void cluster_cut_power(uint32_t id, uint32_t operations);
int cluster_has_power(uint32_t id);
/* Takes a board's power away at once. */
void cluster_switch_off(uint32_t id);
/* Gives a board that is not started yet slots of so many sectors. They keep their content if it is removed and started again. */
void cluster_fit_slots(uint32_t id, uint32_t sectors);
nor_model *cluster_slots(uint32_t id);
/* Puts a copy of a board's flash aside, and restarts a board with that copy. */
void cluster_shelve(uint32_t id);
void cluster_unshelve(uint32_t id);
/* Switches a board off for good. Its id may be started again, on blank flash. */
void cluster_remove(uint32_t id);
/* A board that fails ends the process, unless it is this one. */
void cluster_allow_failure(uint32_t id);
mr_node *cluster_board(uint32_t id);
const mr_kv *cluster_store(uint32_t id);

/* From here on, boards draw their random numbers from this state. Otherwise the lowest id campaigns first. */
void cluster_draw_from(uint64_t *random_state);
/* Boards that are started from here on run such a machine, and not the store. */
typedef metalraft_machine cluster_machine(uint32_t id);
void cluster_run(cluster_machine *machine);
/* Takes all of the engine's pool but so many bytes in one piece, until the cluster is closed. */
void cluster_limit_pool(uint32_t bytes);
/* Decides how often each datagram arrives. */
typedef uint32_t cluster_copies(uint32_t from, uint32_t to, const uint8_t *bytes);
void cluster_disturb(cluster_copies *copies);

/* Boards that are started from here on seal their datagrams with these keys (aead.h). Links cannot be held up then. */
void cluster_aead(const char *keys);
/* Gives a board another address than its id, and tells no other board. */
void cluster_move(uint32_t id, uint32_t address);
/* The address to which one board sends its datagrams for another. */
uint32_t cluster_route(uint32_t from, uint32_t to);
/* The lines that boards log go to this function, and not to standard error. */
typedef void cluster_logger(uint32_t id, const char *line);
void cluster_log_to(cluster_logger *logger);
/* Hears of every datagram that a board sends. */
typedef void cluster_tap(uint32_t to, const uint8_t *bytes, uint32_t length);
void cluster_listen(cluster_tap *tap);
/* A stranger's datagram arrives. */
void cluster_throw_in(uint32_t to, const uint8_t *bytes, uint32_t length);

/* One tick of a board. */
void cluster_tick(uint32_t id);
/* Ticks all boards until nothing is in flight and none of them has anything to do. */
void cluster_settle(void);
/* Lets time pass, by a heartbeat interval. */
void cluster_pass(void);
/* Puts one board's uptime ahead, in ms. */
void cluster_gain(uint32_t id, uint64_t time);
/* Gives a board a date, by its value at the cluster's opening; 0 takes it away. */
void cluster_set_date(uint32_t id, uint64_t date);

/* From here on, messages with entries are held up on this one link, and all others on it are lost. */
void cluster_hold_up(uint32_t from, uint32_t to);
/* From here on, the link is as it should be again; what was held up stays so. */
void cluster_mend(void);
/* Messages that were held up arrive, after all that waits for their receiver; those that tell of a higher commit index
 * are lost. */
void cluster_let_go(uint64_t commit);
/* Whether a message of this kind waits for a board. */
int cluster_waits(uint32_t to, uint32_t kind);

/* Says what is wrong, and ends the process. */
__attribute__((noreturn)) void cluster_give_up(const char *what);

#endif
