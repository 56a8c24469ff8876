/** The messages in which members tell each other about their programs. Members of earlier releases leave out the later fields. */

import type { ResyncOrder } from "../../member/directory/record.js";
import type { Facts } from "../../member/directory/replica-record.js";
import type { StandingName } from "../standing.js";
import type { BundleState } from "../state/bundles.js";
import type { SkipVerdict } from "../state/interpreter.js";
import type { MachineVersion } from "../state/versions.js";
import type { MemberPlatform } from "./platforms.js";

export interface CodeStatus {
  /** Of the machine that runs. */
  readonly version: number;
  /** By command, a hash of its source text. */
  readonly sources: ReadonlyMap<string, number>;
  /** The member has recorded its outcomes up to here. */
  readonly index: number;
}

/** A member of 0.2.0 tells only its release. */
export interface ProgramStatus {
  readonly release: MachineVersion;
  readonly code?: CodeStatus;
  /** The log up to here may not reproduce its state. See `Interpreter.resumedAt`. */
  readonly resumedAt?: number;
  /** Its state has at least the entries up to here. */
  readonly stateIndex?: number;
  readonly failedActivations?: Facts["failedActivations"];
  readonly skipped?: Facts["skipped"];
  /** Its store was there before the cluster. */
  readonly hasFirstState?: boolean;
  /** Its last rehearsal has failed, and the next is not due yet. */
  readonly cannotMigrate?: boolean;
  /** Whether the bundle of its release may be activated. */
  readonly bundleState?: BundleState | undefined;
  /** Its outcomes up to here are those of the deployed program, and not of a `previous`. Infinite while it runs the active version as its own. */
  readonly deployedUpTo?: number;
  /** It has run a wrong `previous`, and is not healed yet. */
  readonly hasWrongState?: boolean;
  /** It knows of members that differ in an outcome or in their states. */
  readonly seesDifference?: boolean;
  readonly platform?: MemberPlatform | undefined;
  /** The latest order that it knows. Releases before 0.6.0 follow none. */
  readonly resync?: ResyncOrder;
  /** It is pending, but has copied the source of that order already. Release 1.0.0 omits this. */
  readonly hasResyncCopy?: boolean;
  /** Its state is of the active version and follows the log, so it can be the source of a resync. */
  readonly canSendState?: boolean;
  /** Releases before 0.7.0 leave out the following. */
  readonly standing?: StandingName;
  /** Its machine has applied the log up to here. */
  readonly appliedIndex?: number;
  /** Why its release is not activated: its bundle is refused, or its migration fails. */
  readonly activationFailure?: string | undefined;
  /** `MigrationError.summary`, if its migration fails. */
  readonly migrationSummary?: string | undefined;
  /** The values of its METALRAFT_SKIP, and by "INDEX.SEED" its verdict on each request that it knows. */
  readonly skipValues?: readonly string[];
  readonly skipVerdicts?: Readonly<Record<string, SkipVerdict>>;
  /** The latest term in which it has begun a hand-over because it was stalled or behind. Release 0.7.0 omits it. */
  readonly handedOverIn?: number | undefined;
}

/** Slots of the journal of outcomes, with their hash. */
export interface OutcomeRange {
  readonly first: number;
  readonly last: number;
  readonly hash: number;
}

export interface Poll {
  readonly status: ProgramStatus;
  /** The outcomes that the sender wants to compare. */
  readonly range?: OutcomeRange | undefined;
  /** The first entry that the sender has never applied. */
  readonly next: number;
}

export interface PollResponse {
  readonly status: ProgramStatus;
  /** The sender's time of day. */
  readonly time?: number;
  /** The sender's outcomes in the range, if they have another hash. */
  readonly slots?: Uint8Array | undefined;
  /** Its outcomes from `next` on. */
  readonly lent?: Uint8Array | undefined;
}
