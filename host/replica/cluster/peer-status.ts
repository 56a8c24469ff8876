/** The messages in which members tell each other about their programs. */

import type { ResyncOrder } from "../../member/directory/record.js";
import type { Facts } from "../../member/directory/replica-record.js";
import type { Decision } from "../../node/repair/verdict.js";
import type { StandingName } from "../standing.js";
import type { BundleState } from "../state/bundles.js";
import type { SkipVerdict } from "../state/interpreter.js";
import type { MachineVersion } from "../state/versions.js";
import type { MemberPlatform } from "./platforms.js";

export interface CodeStatus {
  /** The version of the machine that the member runs. */
  readonly version: number;
  /** By command, a hash of its source text. */
  readonly sources: ReadonlyMap<string, number>;
  /** The index up to which the member has recorded its outcomes. */
  readonly index: number;
}

/** What a member tells its peers about its program and its state. */
export interface ProgramStatus {
  readonly release: MachineVersion;
  readonly code: CodeStatus;
  /** The index up to which the log may not reproduce the member's state. See `Interpreter.resumedAt`. */
  readonly resumedAt: number;
  /** The member's state has at least the entries up to this index. */
  readonly stateIndex?: number;
  readonly failedActivations?: Facts["failedActivations"];
  readonly skipped?: Facts["skipped"];
  /** Whether the member's store had contents before the cluster existed. */
  readonly hasFirstState: boolean;
  /** Whether the last dry run of the member's migration has failed, and the next is not due yet. */
  readonly cannotMigrate: boolean;
  /** Whether the bundle of the member's release may be activated. */
  readonly bundleState?: BundleState | undefined;
  /**
   * The index up to which the member's outcomes are those of the deployed program, and not of a `previous`. Infinite
   * while it runs the active version as its own.
   */
  readonly deployedUpTo: number;
  /** Whether the member knows of members that differ in an outcome or in their states. */
  readonly seesDifference: boolean;
  /** Whether every difference between the members binds them. See divergence/verdicts.ts. */
  readonly isProven?: boolean;
  /** The last verdict on the members' states, if no majority has decided it. */
  readonly tieBreak?: Decision | undefined;
  readonly platform?: MemberPlatform | undefined;
  /** The latest resync order that the member knows. */
  readonly resync: ResyncOrder;
  /** Whether the member has copied the resync's source already, though it is not done. */
  readonly hasResyncCopy: boolean;
  /** Whether the member's state is of the active version and follows the log, so it can be a resync's source. */
  readonly canSendState: boolean;
  /** The member's standing: what it may do now. */
  readonly standing: StandingName;
  /** The index up to which the member's machine has applied the log. */
  readonly appliedIndex: number;
  /** Why the member's release is not activated: its bundle is refused, or its migration fails. */
  readonly activationFailure?: string | undefined;
  /** The `MigrationError.summary`, if the member's migration fails. */
  readonly migrationSummary?: string | undefined;
  /** The values of the member's METALRAFT_SKIP. */
  readonly skipValues?: readonly string[];
  readonly skipVerdicts?: Readonly<Record<string, SkipVerdict>>;
  /** The last term in which the member began a hand-over because it was stalled or behind. */
  readonly handedOverIn?: number | undefined;
  /** The index of the last migration whose result the member has. */
  readonly lastMigration: number;
}

/** A range of indexes in the journal of outcomes, with the hash of its slots. */
export interface OutcomeRange {
  readonly first: number;
  readonly last: number;
  readonly hash: number;
}

export interface Poll {
  readonly status: ProgramStatus;
  /** The commands whose outcomes the sender wants to compare with the receiver's; undefined if there are none. */
  readonly range?: OutcomeRange | undefined;
  /** The index of the first entry that the sender has never applied. */
  readonly next: number;
}

export interface PollResponse {
  readonly status: ProgramStatus;
  /** The responder's time of day. */
  readonly time?: number;
  /** The responder's outcomes in the poll's range, if they have another hash. */
  readonly slots?: Uint8Array | undefined;
  /** The responder's outcomes from the poll's `next` on, for the sender to check its own against. */
  readonly lent?: Uint8Array | undefined;
}
