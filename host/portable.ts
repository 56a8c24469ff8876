/** The library in a browser or in workerd: the parts of index.ts that need neither files nor sockets. */

import type { Machine } from "./machine/machine.js";
import { type ReplicaOptions, startOn } from "./replica/start/start.js";
import type { PemInput } from "./transport/tls/pem-input.js";

export * as abi from "./core/abi.js";
export { decodeConfiguration, encodeConfiguration } from "./core/configuration.js";
export { shippedCore } from "./core/embedded.js";
export { CoreInstance } from "./core/instance.js";
export { CoreError, CoreNode } from "./core/node.js";
export { MICRO_CAPACITY, SERVER_CAPACITY } from "./core/plan.js";
export { callHandler } from "./handler/call-handler.js";
export { defineDurableMachine } from "./machine/durable.js";
export { InputError } from "./machine/inputs.js";
export { defineMachine } from "./machine/plain.js";
export { DataError } from "./machine/plain-data.js";
export { ForeignMajorityError } from "./member/restore-guard.js";
export { LostDataError } from "./member/roster.js";
export {
  BadChangeError,
  BadConfigurationError,
  BusyError,
  ChangePendingError,
  CorruptError,
  LostError,
  NodeFailedError,
  NoQuorumError,
  NotCaughtUpError,
  NotLeaderError,
  NotReadyError,
  NoVoterError,
  OutcomeUnknownError,
  RaftError,
  ReadRefusedError,
  SnapshotError,
  StoppedError,
  TooLargeError,
  TransferFailedError,
  TransferringError,
  UnknownNodeError,
} from "./node/errors.js";
export { RaftNode } from "./node/raft-node.js";
export { NotAppliedError, OverloadedError } from "./replica/calls/limits.js";
export {
  CommandSkippedError,
  KeyLimitError,
  KeyReusedError,
  QuerySkippedError,
} from "./replica/errors.js";
export { MemoryStorage } from "./storage/memory.js";
export { MemorySnapshotStore } from "./storage/snapshot/memory.js";
export { ManualTimers } from "./timer/manual.js";
export { RealTimers } from "./timer/real.js";
export {
  DamageError,
  type EntryRun,
  type HardState,
  type OwnerNote,
  READ_COMPACTED,
  READ_FAILED,
  READ_LATER,
  type Recovered,
  type Storage,
  StorageError,
  type StorageEvents,
} from "./traits/storage.js";
export { type NodeId, type Transport, TransportError, type TransportEvents } from "./traits/transport.js";
export { MemoryNetwork, MemoryTransport } from "./transport/memory.js";
export { PeerRequestError, PeerRequests, RequestKind } from "./transport/requests/peer-requests.js";

const BUNDLING = "For Node, bundle with --platform=node";

export function startReplica(machine: Machine, options: ReplicaOptions<PemInput> = {}) {
  const refuse = (message: string) => () => Promise.reject(new TypeError(`${message}. ${BUNDLING}`));
  const platform = {
    openData: refuse("this build of metalraft has no files: leave out data"),
    connect: refuse("this build of metalraft has no TCP: give network or transport"),
  };
  return startOn(platform, machine, options);
}
