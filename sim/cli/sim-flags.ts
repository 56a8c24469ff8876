/** The flags of `metalraft sim`, for all its modes. */

import type { Fault, FaultMix } from "../index.js";
import type { TransportName } from "../real-time/index.js";

/** Every flag of the command. */
export interface SimFlags {
  readonly seed: number;
  readonly nodes: number;
  readonly steps: number;
  readonly faults: FaultMix<Fault>;
  /** An engine, or a file with a core for this process's own. */
  readonly core: string;
  readonly liveness: boolean;
  readonly sessions: boolean;
  readonly boundaries: boolean;
  /** Tries the boundaries of every Nth flush only. */
  readonly every: number;
  readonly swarm: boolean;
  readonly timed: boolean;
  readonly host: boolean;
  /** With `host`: worlds of whole servers only. */
  readonly servers: boolean;
  /** With `host`: worlds of replicas only. */
  readonly replicas: boolean;
  /** A module with a user's machine, and a failing run of one. */
  readonly machine?: string;
  readonly failure?: string;
  /** The name of a mutant of the core. */
  readonly mutant?: string;
  /** The name of a situation of the guide to Raft. */
  readonly situation?: string;
  readonly record?: string;
  readonly specTrace?: string;
  readonly shrink?: string;
  readonly trace?: string;
  readonly diagram: boolean;
  /** Shows the run in the explorer. */
  readonly explore: boolean;
  readonly against?: string;
  readonly campaign: boolean;
  readonly minutes: number;
  readonly jobs: number;
  readonly runs: number;
  /** Which of several machines' campaigns this is, from 0 on. */
  readonly share: number;
  /** Reports of campaigns, to be made one. */
  readonly sum?: string;
  readonly out: string;
  readonly realTime: boolean;
  readonly transport: TransportName;
  readonly seconds: number;
  readonly allow: readonly string[];
  /** Adds the counters of faults and rare paths to the report. */
  readonly verbose: boolean;
  readonly json?: boolean;
}
