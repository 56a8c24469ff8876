/** The simulator: worlds in which a test decides everything, random runs, and the checkers for both. */

export { Digest } from "./base/digest.js";
export { FaultListError, type FaultMix } from "./base/fault-list.js";
export { LogPath, LogTree } from "./base/log-tree.js";
export * from "./base/messages.js";
export { Random } from "./base/random.js";
export { type Circumstances, InvariantViolation } from "./base/violation.js";
export * from "./checkers/behaviour.js";
export * from "./checkers/history.js";
export * from "./checkers/invariants.js";
export * from "./checkers/linearizability/linearizability.js";
export type { ConformanceCase } from "./conformance/case.js";
export { type StorageFixture, type StoragePlace, storageConformance } from "./conformance/storage.js";
export { type TransportFixture, type TransportPlace, transportConformance } from "./conformance/transport.js";
export { INJECTED_FAULTS, type InjectedCounts, type InjectedFault } from "./core-world/driver/injected.js";
export { formatFaultMix, parseFaultMix, weightsOf } from "./core-world/faults/fault-mix.js";
export { FAULTS, type Fault, RARER_FAULTS, USUAL_FAULTS } from "./core-world/faults/faults.js";
export { type Applied, RecordingMachine, type SimMachine } from "./core-world/machine.js";
export type { NodeSetup } from "./core-world/node/setup.js";
export * from "./core-world/run.js";
export { type SettingsOptions, settle } from "./core-world/settings.js";
export { FailingEffect, SimNode } from "./core-world/sim-node.js";
export { World, type WorldOptions } from "./core-world/world.js";
export type * from "./engines/core-under-test.js";
export { V8Core } from "./engines/v8-core.js";
export * from "./real-time/index.js";
export {
  MOST_REAL_TIME_NODES as MOST_TIMEFULL_NODES,
  MOST_REAL_TIME_SECONDS as MOST_TIMEFULL_SECONDS,
  /** @deprecated Use `REAL_TIME_CAPACITY`. */
  REAL_TIME_CAPACITY as TIMEFULL_CAPACITY,
  REAL_TIME_FAULTS as TIMEFULL_FAULTS,
  RealTimeCluster as TimefullCluster,
  type RealTimeFault as TimefullFault,
  type RealTimeNodeOptions as TimefullNodeOptions,
  type RealTimeOptions as TimefullOptions,
  type RealTimeRunOptions as TimefullRunOptions,
  type RealTimeRunResult as TimefullRunResult,
  runRealTime as runTimefull,
} from "./real-time/index.js";
export type {
  Arbitrary,
  Example,
  ExampleCall,
  Generator,
  MachineStep,
  Past,
  ProgramContext,
  SimulateOptions,
  StepContext,
} from "./simulate/api.js";
export { MachineFailure, simulate } from "./simulate/simulate.js";
export type { SimulationSummary } from "./simulate/summary.js";
