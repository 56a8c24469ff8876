/**
 * The record of what the machines of one cluster have applied. It checks that all get the same command at every index,
 * and restore only snapshots that one of them made.
 */

import type { EntryPosition } from "../../../host/traits/machine.js";

/** Reports a broken rule. The world stops after the event. */
export type Violate = (rule: string, detail: string) => void;

interface Applied {
  readonly term: number;
  readonly command: string;
  /** Index of the previous command; 0 at the beginning. */
  readonly before: number;
}

export class AppliedLog {
  /** The command at each index. */
  readonly #chain = new Map<number, Applied>();
  /** Digests of snapshots, and the indexes of the last commands in each. There may be several, because reading commands
   * change nothing. */
  readonly #snapshots = new Map<string, Set<number>>();
  /** The configuration in the snapshot of each index, in base64. */
  readonly #configurations = new Map<number, string>();
  /** Highest index that any node has applied. */
  last = 0;

  constructor(protected readonly violate: Violate) {}

  /** A copy of the log before an index: everything that a cluster which begins with that much data knows. */
  upTo(end: number): AppliedLog {
    return this.copyInto(new AppliedLog(this.violate), end);
  }

  protected copyInto<Log extends AppliedLog>(kept: Log, end: number): Log {
    for (const [index, applied] of this.#chain) {
      if (index >= end) continue;
      kept.#chain.set(index, applied);
      kept.last = Math.max(kept.last, index);
    }
    for (const [digest, indexes] of this.#snapshots) {
      const older = [...indexes].filter((index) => index < end);
      if (older.length > 0) kept.#snapshots.set(digest, new Set(older));
    }
    for (const [index, configuration] of this.#configurations) {
      if (index < end) kept.#configurations.set(index, configuration);
    }
    return kept;
  }

  /**
   * The first index whose command a log lacks; undefined if it has all.
   * @param termAt returns the term of an entry of the log; undefined if there is none, "snapshot" if a snapshot covers
   *   it
   */
  firstLost(termAt: (index: number) => number | "snapshot" | undefined): number | undefined {
    const indexes = [...this.#chain.keys()].sort((a, b) => a - b);
    for (const index of indexes) {
      const term = termAt(index);
      if (term !== "snapshot" && term !== this.#chain.get(index)?.term) return index;
    }
    return undefined;
  }

  /**
   * Records a command that a node applies, or compares it with the one that is known at its index.
   * @param behind indexes, one of which is that of the previous command.
   * @returns whether this is the first machine to apply this index
   */
  apply(node: number, { index, term }: EntryPosition, behind: ReadonlySet<number>, command: Uint8Array): boolean {
    const text = Buffer.from(command).toString("base64");
    const known = this.#chain.get(index);
    if (known === undefined) {
      this.#chain.set(index, { term, command: text, before: Math.max(...behind) });
      this.last = Math.max(this.last, index);
      return true;
    }
    if (known.term !== term || known.command !== text || !behind.has(known.before)) {
      const was = `term ${known.term} after ${known.before}`;
      const detail = `node ${node} applies at index ${index} of term ${term} after ${[...behind].join(" or ")}; another did of ${was}`;
      this.violate("state machine safety", known.command === text ? detail : `${detail}, another command`);
    }
    return false;
  }

  /** Checks that the command for which a client got a response is at this index. */
  acknowledged(index: number, command: Uint8Array): void {
    const known = this.#chain.get(index)?.command;
    if (known === Buffer.from(command).toString("base64")) return;
    this.violate(
      "answers",
      `a client was answered for index ${index}, where ${known === undefined ? "nothing" : "another command"} is`,
    );
  }

  saved(digest: string, last: number): void {
    const known = this.#snapshots.get(digest);
    if (known === undefined) this.#snapshots.set(digest, new Set([last]));
    else known.add(last);
  }

  /** Checks that all snapshots of an index have the same configuration. */
  configured(node: number, index: number, configuration: string): void {
    const known = this.#configurations.get(index);
    if (known === undefined) this.#configurations.set(index, configuration);
    else if (known !== configuration) {
      this.violate(
        "snapshots",
        `node ${node} has another configuration in its snapshot of index ${index} than another node`,
      );
    }
  }

  /** Checks that some node made a restored snapshot. Returns the possible indexes of its last command. */
  restored(node: number, digest: string): ReadonlySet<number> {
    const known = this.#snapshots.get(digest);
    if (known === undefined) this.violate("snapshots", `node ${node} restores a snapshot that no node ever made`);
    return known ?? new Set([0]);
  }
}
