/** The messages of an isolated member: a worker thread that has loaded the machine's file, and shares no variable with another. */

import type { Outcome } from "../../../../host/replica/state/outcome.js";
import type { Read, Setting } from "../../environment/environment.js";
import type { SoloCall } from "../steps.js";

export interface MemberTask {
  /** The URL of the module that exports the machine, or of its bundle. */
  readonly machineFile: string;
  readonly name: string;
  readonly version: number;
  readonly alike: readonly Setting[];
  readonly member: number;
  /** The calls of each run, with inputs as the schemas returned them. */
  readonly runs: readonly (readonly SoloCall[])[];
  /** Whether a custom store is compared, by its snapshot. */
  readonly withSnapshots: boolean;
  /** The state is hashed once in this many calls, and at the end of a run. */
  readonly stateInterval: number;
  /** The places whose reads differ from member to member, in a replay that looks for a disagreement's cause. */
  readonly varied?: readonly string[] | "all" | undefined;
}

export interface MemberReport {
  /** By run, for `initial` and each call: a hash of the outcome, and now and then of the state. */
  readonly hashes: readonly (readonly number[])[];
  readonly last: { readonly outcome: Outcome; readonly state: unknown };
  readonly hasCustomStore: boolean;
  /** Whether a call has read the environment, or a module has while it loaded. */
  readonly hasRead: boolean;
  /** The member's reads of its environment: one for each origin or, with `varied`, for each place. */
  readonly reads: readonly Read[];
}
