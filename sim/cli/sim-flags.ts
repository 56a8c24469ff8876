/** The flags of `metalraft sim`, for all its modes. */

import type { Fault, FaultMix } from "../index.js";
import type { TransportName } from "../real-time/index.js";

/** The flags of `metalraft sim`, for all its modes. */
export interface SimFlags {
  readonly seed: number;
  readonly nodes: number;
  readonly steps: number;
  readonly faults: FaultMix<Fault>;
  /** The name of an engine, or the path of a `.wasm` file with a core that this process runs itself. */
  readonly core: string;
  readonly liveness: boolean;
  readonly sessions: boolean;
  readonly boundaries: boolean;
  /** With `boundaries`: tries the boundaries of every Nth flush only. */
  readonly every: number;
  readonly swarm: boolean;
  readonly timed: boolean;
  readonly host: boolean;
  /** With `host`: worlds of whole servers only. */
  readonly servers: boolean;
  /** With `host`: worlds of replicas only. */
  readonly replicas: boolean;
  /** The path of a module that exports a user's machine. */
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
  /** Which share of a campaign's seeds this computer runs, from 0 on, when several computers split them. */
  readonly share: number;
  /** A file with the reports of several campaigns, to be merged into one. */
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
