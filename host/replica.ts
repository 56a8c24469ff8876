/**
 * The high-level API: define a state machine, and run replicas of it. `metalraft` exports all of this, too.
 * @module metalraft/replica
 */

export { type CallHandler, callHandler } from "./handler/call-handler.js";
export type { Authorize, CallHandlerOptions, RequestedCall } from "./handler/options.js";
export { type DurableDefinition, type DurableEnvironment, defineDurableMachine } from "./machine/durable.js";
export { InputError, type InputIssue } from "./machine/inputs.js";
export type { CommandContext, Commands, Due, Machine, Queries, QueryContext } from "./machine/machine.js";
export type { WithNewFields } from "./machine/new-fields.js";
export { defineMachine, type MachineDefinition } from "./machine/plain.js";
export { DataError } from "./machine/plain-data.js";
export type { InputSchema, Inputs, WithInputs } from "./machine/schema.js";
export { type SqliteDatabase, type SqliteStore, sqliteStore } from "./machine/sqlite/store.js";
export { ForeignMajorityError } from "./member/restore-guard.js";
export { LostDataError } from "./member/roster.js";
export {
  CorruptError,
  NodeFailedError,
  OutcomeUnknownError,
  RaftError,
  StoppedError,
  TooLargeError,
} from "./node/errors.js";
export type { Callers, Replica, ReplicaMembers, Watchers } from "./replica/api.js";
export type { CommandOptions } from "./replica/calls/command-options.js";
export { type CallerOption, type CallOptions, NotAppliedError, OverloadedError } from "./replica/calls/limits.js";
export type { QueryOptions } from "./replica/calls/queries.js";
export type { LeaderWork } from "./replica/cluster/leadership.js";
export type { Member } from "./replica/cluster/membership.js";
export { StoreAheadError } from "./replica/cluster/store-position.js";
export {
  CommandSkippedError,
  KeyLimitError,
  KeyReusedError,
  QuerySkippedError,
} from "./replica/errors.js";
export type { ChangeEvent, ChangeEventOf, LeaderEvent, ReplicaEvents } from "./replica/events.js";
export type { ReplicaNotice, ReplicaNoticeKind } from "./replica/notices.js";
export type { OutboxContext, OutboxOptions } from "./replica/outbox/options.js";
export type { ReplicaOptions } from "./replica/start/start.js";
export { startReplica } from "./replica/start/start-replica.js";
export type { KeySettings } from "./replica/state/deduplication.js";
export type { PemInput } from "./transport/tls/pem-input.js";
export { MachineFileError } from "./wasm-machine/layout.js";
export { MachineTrapError, type WasmProgram } from "./wasm-machine/program.js";
export {
  type AnyWasmMachine,
  type Data,
  loadMachine,
  type SameKind,
  type TypedMachine,
  type WasmMachine,
  type WasmState,
  wasmMachine,
} from "./wasm-machine/wasm-machine.js";
