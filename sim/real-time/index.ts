/** Clusters in real time: a test harness for any state machine, and random runs with the reference one. */

export { type CheckerOptions, RealTimeChecker, Watch, type WatchOptions } from "./checker.js";
export * from "./cluster.js";
export { REAL_TIME_FAULTS, type RealTimeFault } from "./faults.js";
export { Links } from "./links.js";
export * from "./run.js";
export { TRANSPORTS, type TransportName } from "./transports.js";
