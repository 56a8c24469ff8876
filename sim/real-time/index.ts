/** Clusters in real time: a test harness for any state machine, and random runs with the reference one. */

export { type CheckerOptions, RealTimeChecker, Watch, type WatchOptions } from "./checker.js";
export {
  type Life,
  type NodeIncarnation,
  PatienceError,
  REAL_TIME_CAPACITY,
  RealTimeCluster,
  type RealTimeNodeOptions,
  type RealTimeOptions,
  WaitTimeoutError,
} from "./cluster.js";
export { REAL_TIME_FAULTS, type RealTimeFault } from "./faults.js";
export { Links } from "./links.js";
export {
  MAX_REAL_TIME_NODES,
  MAX_REAL_TIME_SECONDS,
  MOST_REAL_TIME_NODES,
  MOST_REAL_TIME_SECONDS,
  type RealTimeRunOptions,
  type RealTimeRunResult,
  runRealTime,
} from "./run.js";
export { TRANSPORTS, type TransportName } from "./transports.js";
