/* The key-value store as a machine. A query is a key, and its result the value; a missing key is MR_KV_ABSENT. */
#ifndef MR_KV_MACHINE_H
#define MR_KV_MACHINE_H

#include "kv.h"
#include "metalraft/machine.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The machine that keeps its state in `kv`. */
metalraft_machine mr_kv_machine(mr_kv *kv);

/* The store of a machine; NULL if it is another machine. */
const mr_kv *mr_kv_of(const metalraft_machine *machine);

#ifdef __cplusplus
}
#endif

#endif
