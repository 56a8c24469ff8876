/** The requests of the benchmark of many groups to its processes, and their responses. */

import type { MemberInfo } from "../../core/configuration.js";

export type Ask =
  | {
      readonly ask: "start";
      readonly id: number;
      readonly members: readonly Required<Pick<MemberInfo, "id" | "address">>[];
      readonly groups: number;
      readonly directory: string;
      readonly quiesceRounds: number;
    }
  | { readonly ask: "status" }
  | {
      readonly ask: "load";
      /** Which of the groups that this process leads: all, or only the first. */
      readonly groups: "all" | "one";
      /** Commands in progress in a group at any time. */
      readonly outstanding: number;
      readonly payload: number;
      readonly milliseconds: number;
    }
  | { readonly ask: "stop" };

export interface Status {
  /** Groups that this process leads. */
  readonly leads: number;
  /** Groups whose leader this process knows. */
  readonly led: number;
  /** Groups that rest here. */
  readonly quiescent: number;
  /** CPU time that the process has used, in microseconds. */
  readonly cpuMicroseconds: number;
  readonly rssBytes: number;
  /** The process's resident memory before any group was added. */
  readonly emptyRssBytes: number;
  readonly arenaBytes: number;
  readonly memoryPages: number;
  readonly syncs: number;
  /** Connections of this process, in both directions. */
  readonly connections: number;
}

export interface Load {
  readonly commits: number;
  readonly refused: number;
}

export type Payload = Status | Load | undefined;

/** A request to a process of the benchmark. The response repeats its `number`. */
export interface Question {
  readonly number: number;
  readonly ask: Ask;
}

export interface Reply {
  readonly number: number;
  readonly response?: Payload;
  readonly failure?: string;
}
