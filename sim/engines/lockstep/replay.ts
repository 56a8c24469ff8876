/**
 * Plays a tape to an engine in another process and compares the results. Digests are compared at intervals. Bisection
 * then finds the first call that differs, each time with a new process, and shows its details.
 */

import { RemoteFault } from "../remote/conversation.js";
import { type Command, RemoteProcessError } from "../remote/pipe.js";
import { FrameKind, TapeRequest } from "../remote/protocol.js";
import { digestAt, RemoteCore } from "../remote-core.js";
import type { Recorder } from "./recorder.js";
import type { Tape } from "./tape.js";
import { describeDifference } from "./trace.js";

/** Calls between two comparisons. */
const MARK_INTERVAL = 4096;

/** Where two engines diverge. */
export interface Difference {
  /** The first call after which they differ. */
  readonly call: number;
  /** The previous calls, and what this one did on both engines. */
  readonly trace: string;
}

/** An engine that plays tapes. */
export interface Player {
  readonly name: string;
  readonly command: Command;
}

/** Plays the calls up to `to` in one go. Returns the digest, or what ended it early. */
function play(core: RemoteCore, tape: Tape, from: number, to: number): string {
  try {
    core.conversation.sendFrames(tape.frames(from, to));
    return mark(core, TapeRequest.MARK);
  } catch (error) {
    if (error instanceof RemoteProcessError || error instanceof RemoteFault) return error.message;
    throw error;
  }
}

/** Sends a TAPE frame with this request, and returns the engine's digest so far. */
function mark(core: RemoteCore, what: number): string {
  const { memory, offset } = core.conversation.request(FrameKind.TAPE, 0, [what, 0]);
  return digestAt(memory.words, (offset >>> 2) + 2);
}

function withCore<T>({ name, command }: Player, use: (core: RemoteCore) => T): T {
  const core = new RemoteCore(name, command);
  try {
    return use(core);
  } finally {
    core.close();
  }
}

/** Whether the engine agrees after `calls` calls. */
function agrees(player: Player, tape: Tape, calls: number): boolean {
  return withCore(player, (core) => {
    mark(core, TapeRequest.BEGIN);
    return play(core, tape, 0, calls) === tape.digest(calls - 1);
  });
}

/** The first call in (good, bad] after which the engine differs. */
function bisect(player: Player, tape: Tape, good: number, bad: number): number {
  let [low, high] = [good, bad];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (agrees(player, tape, middle)) low = middle;
    else high = middle;
  }
  return high;
}

/**
 * Plays a tape to an engine.
 * @param again makes the same tape once more and captures one of its calls
 * @returns where the engine diverges from the tape; null if it does not
 */
export function compare(player: Player, tape: Tape, again: (capture: number) => Recorder): Difference | null {
  let good = 0;
  const bad = withCore(player, (core) => {
    mark(core, TapeRequest.BEGIN);
    while (good < tape.calls) {
      const next = Math.min(good + MARK_INTERVAL, tape.calls);
      if (play(core, tape, good, next) !== tape.digest(next - 1)) return next;
      good = next;
    }
    return null;
  });
  if (bad === null) return null;
  const call = bisect(player, tape, good, bad) - 1;
  const trace = withCore(player, (core) => {
    mark(core, TapeRequest.BEGIN);
    if (call > 0) play(core, tape, 0, call);
    mark(core, TapeRequest.END);
    return describeDifference(core, tape, call, again(call));
  });
  return { call, trace };
}
