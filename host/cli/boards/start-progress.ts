/** Decides when the start of `metalraft boards` has failed, and whether the boards or the Node member are the cause. */

import { UsageError } from "../process/output.js";
import { memberDirectory } from "./plan.js";

/** ms that the boards may take to elect a leader and to take the Node member in. */
const START_TIMEOUT_MS = 60_000;
/** A board's log line about a peer that it refuses, with the peer's id and the reason. */
const REFUSED = /^metalraft: node (\d+) is refused: ([^.]*)/;

export class StartProgress {
  /** Why a board refuses the Node member, by the board's id. */
  readonly #refusals = new Map<number, string>();

  /** @param member the Node member's id */
  constructor(
    private readonly directory: string,
    private readonly member: number,
  ) {}

  /** Takes a line of a board's log. */
  onLog(board: number, line: string): void {
    const [, peer, reason = ""] = REFUSED.exec(line) ?? [];
    if (Number(peer) === this.member) this.#refusals.set(board, reason);
  }

  /**
   * Checks whether the start has failed.
   * @param leader the board that leads, while the Node member follows none
   * @throws {UsageError} if the leader refuses the Node member, or the time is up
   */
  check(leader: number | undefined, elapsedMs: number): void {
    const { directory, member } = this;
    const refusal = this.#refusals.get(leader ?? 0);
    if (refusal !== undefined) {
      const hint = `move ${memberDirectory(directory)} away, and start again`;
      throw new UsageError(`board ${leader} leads, and refuses node ${member} (${refusal}): ${hint}`);
    }
    if (elapsedMs <= START_TIMEOUT_MS) return;
    const after = `after ${START_TIMEOUT_MS / 1000} s`;
    if (leader === undefined) throw new UsageError(`the boards have no leader ${after}`);
    const hint = `start again, or give another --data than ${directory}`;
    throw new UsageError(`board ${leader} leads, but node ${member} does not follow it ${after}: ${hint}`);
  }
}
