/**
 * The high-level API: define a state machine, and run replicas of it. `metalraft` exports all of this, too.
 * @module metalraft/replica
 */

export { defineDurableMachine } from "./machine/durable.js";
export { defineMachine } from "./machine/plain.js";
export { sqliteStore } from "./machine/sqlite/store.js";
export { startReplica } from "./replica/start-replica.js";
export { loadMachine } from "./wasm-machine/wasm-machine.js";
