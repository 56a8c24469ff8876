/** The model checker. */

export { type CheckResult, check, type Ending, type OnProgress } from "./check.js";
export {
  type CheckOptions,
  DEFAULT_OPTIONS,
  MAX_COMMAND,
  MAX_FAULTS,
  MAX_IN_FLIGHT,
  MAX_JOBS,
  MAX_LOG,
  MAX_NODES,
  MAX_TERM,
} from "./options.js";
export type { Trace } from "./trace.js";
export { AssumptionBroken } from "./violation.js";
