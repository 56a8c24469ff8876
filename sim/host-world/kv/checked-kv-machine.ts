/**
 * A node's state machine, with checks that compare everything it receives with what the others received: the same
 * command at every index, the same snapshot at every index, and every value set only once (its modIndex never changes,
 * but a command that is applied twice sets it twice).
 */

import { createHash } from "node:crypto";
import type { KvEntry, KvMachine, KvResult } from "../../../host/kv/machine.js";
import { WholeSnapshot } from "../../../host/session/snapshot-reader.js";
import type {
  AppliesInSteps,
  EntryPosition,
  MakesRoom,
  SnapshotSink,
  StateMachine,
} from "../../../host/traits/machine.js";

/** Reports a broken rule. The world stops after the event. */
export type Judge = (rule: string, detail: string) => void;

interface Applied {
  readonly term: number;
  readonly command: string;
  /** Index of the previous command; 0 at the beginning. */
  readonly before: number;
}

/** What all machines of a world share. */
export class Applications {
  /** The command at each index. */
  readonly #chain = new Map<number, Applied>();
  /** The index and the key at which each value was set. */
  readonly #setAt = new Map<string, { readonly key: string; readonly index: number }>();
  /** The values of each key in order, each with the index from which on it holds. */
  readonly #values = new Map<string, { readonly index: number; readonly value: string | null }[]>();
  /** Digests of snapshots, and the indexes of the last commands in each. There may be several, because reading commands
   * change nothing. */
  readonly #snapshots = new Map<string, Set<number>>();
  /** The configuration in the snapshot of each index, in base64. */
  readonly #configurations = new Map<number, string>();
  /** Highest index that any node has applied. */
  last = 0;

  constructor(private readonly judge: Judge) {}

  /** What remains up to but excluding an index: everything that a cluster which begins with that much data knows. */
  upTo(end: number): Applications {
    const kept = new Applications(this.judge);
    for (const [index, applied] of this.#chain) {
      if (index >= end) continue;
      kept.#chain.set(index, applied);
      kept.last = Math.max(kept.last, index);
    }
    for (const [value, set] of this.#setAt) if (set.index < end) kept.#setAt.set(value, set);
    for (const [key, values] of this.#values) {
      const older = values.filter(({ index }) => index < end);
      kept.#values.set(key, older);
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

  /** The first index whose command a log lacks; undefined if it has all. @param termAt returns the term of an entry of
   * the log; undefined if there is none, "snapshot" if a snapshot covers it */
  firstLost(termAt: (index: number) => number | "snapshot" | undefined): number | undefined {
    const indexes = [...this.#chain.keys()].sort((a, b) => a - b);
    for (const index of indexes) {
      const term = termAt(index);
      if (term !== "snapshot" && term !== this.#chain.get(index)?.term) return index;
    }
    return undefined;
  }

  /** @param behind indexes, one of which is that of the previous command. @returns whether this is the first machine to
   * apply this index */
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
      this.judge("state machine safety", known.command === text ? detail : `${detail}, another command`);
    }
    return false;
  }

  set(node: number, key: string, value: string, modIndex: number): void {
    const known = this.#setAt.get(value);
    if (known === undefined) this.#setAt.set(value, { key, index: modIndex });
    else if (known.index !== modIndex || known.key !== key) {
      const was = `of ${known.key} by index ${known.index}`;
      this.judge("exactly once", `node ${node}: ${value} was set ${was}, and again of ${key} by index ${modIndex}`);
    }
  }

  /** A key has this value from an index on, the newest that any node has applied. */
  becomes(key: string, value: string | null, index: number): void {
    const known = this.#values.get(key) ?? [];
    if (known.length === 0) this.#values.set(key, known);
    if ((known.at(-1)?.value ?? null) !== value) known.push({ index, value });
  }

  /** The value of a key as of an index. */
  valueAt(key: string, index: number): string | null {
    return this.#values.get(key)?.findLast((one) => one.index <= index)?.value ?? null;
  }

  /** The command that a client got an answer for must be at this index. */
  acknowledged(index: number, command: Uint8Array): void {
    const known = this.#chain.get(index)?.command;
    if (known === Buffer.from(command).toString("base64")) return;
    this.judge(
      "answers",
      `a client was answered for index ${index}, where ${known === undefined ? "nothing" : "another command"} is`,
    );
  }

  saved(digest: string, last: number): void {
    const known = this.#snapshots.get(digest);
    if (known === undefined) this.#snapshots.set(digest, new Set([last]));
    else known.add(last);
  }

  /** A node has a snapshot with this configuration at this index. */
  configured(node: number, index: number, configuration: string): void {
    const known = this.#configurations.get(index);
    if (known === undefined) this.#configurations.set(index, configuration);
    else if (known !== configuration) {
      this.judge(
        "snapshots",
        `node ${node} has another configuration in its snapshot of index ${index} than another node`,
      );
    }
  }

  /** @returns indexes, one of which is that of the last command in a snapshot */
  restored(node: number, digest: string): ReadonlySet<number> {
    const known = this.#snapshots.get(digest);
    if (known === undefined) this.judge("snapshots", `node ${node} restores a snapshot that no node ever made`);
    return known ?? new Set([0]);
  }
}

export type HostMachine = Pick<KvMachine, "apply" | "digest" | "get" | "restore" | "snapshot"> &
  Partial<AppliesInSteps<KvResult> & Pick<MakesRoom, "isLarge" | "vacate">>;

export class CheckedKvMachine implements StateMachine<KvResult>, AppliesInSteps<KvResult> {
  /** Indexes, one of which is that of the last command applied. */
  #behind: ReadonlySet<number> = new Set([0]);
  /** The command that is not complete. */
  #current: { readonly index: number; readonly isFirst: boolean } | undefined;
  #takes = false;
  /** Whether it has given up its state for a snapshot. */
  isVacant = false;
  /** The last known value of each key. */
  readonly #looked = new Map<string, KvEntry | undefined>();

  constructor(
    private readonly node: number,
    readonly inner: HostMachine,
    private readonly applications: Applications,
    /** Keys that clients use. */
    private readonly keys: readonly string[],
    private readonly isAlive: () => boolean,
  ) {}

  /** Index of the last command applied, at the most. */
  get last(): number {
    return Math.max(...this.#behind);
  }

  apply(command: Uint8Array, position: EntryPosition): KvResult {
    const isFirst = this.isAlive() && this.applications.apply(this.node, position, this.#behind, command);
    this.#current = { index: position.index, isFirst };
    const result = this.inner.apply(command, position);
    if (!this.isBusy) this.#complete();
    return result;
  }

  get isBusy(): boolean {
    return this.inner.isBusy === true;
  }

  proceed(): KvResult | undefined {
    const result = this.inner.proceed?.();
    if (!this.isBusy) this.#complete();
    return result;
  }

  #complete(): void {
    if (this.#current === undefined) return;
    const { index, isFirst } = this.#current;
    this.#current = undefined;
    this.#behind = new Set([index]);
    if (this.isAlive()) this.#look(isFirst ? index : undefined);
  }

  /** Whether the node has just received the state for a snapshot. Ask once for each. */
  takes(): boolean {
    const takes = this.#takes;
    this.#takes = false;
    return takes;
  }

  snapshot(): Iterable<Uint8Array> {
    this.#takes = true;
    const pieces = [...this.inner.snapshot()];
    const hash = createHash("sha256");
    for (const piece of pieces) hash.update(piece);
    if (this.isAlive()) this.applications.saved(hash.digest("hex"), this.last);
    return pieces;
  }

  restore(snapshot: Uint8Array): void {
    const digest = createHash("sha256").update(snapshot).digest("hex");
    if (this.isAlive()) this.#behind = this.applications.restored(this.node, digest);
    this.inner.restore(snapshot);
    this.isVacant = false;
    this.#look();
  }

  /** @param first the index that this node is the first to apply */
  #look(first?: number): void {
    for (const key of this.keys) {
      const entry = this.inner.get(key);
      if (entry === this.#looked.get(key)) continue;
      this.#looked.set(key, entry);
      const value = entry === undefined ? null : Buffer.from(entry.value).toString();
      if (entry !== undefined && value !== null) this.applications.set(this.node, key, value, entry.modIndex);
      if (first !== undefined) this.applications.becomes(key, value, first);
    }
  }
}

/** For a machine that says that it is large: the node has it give up its state before it loads a snapshot from the leader. */
export class LargeCheckedKvMachine extends CheckedKvMachine implements MakesRoom {
  readonly isLarge = true;

  vacate(): void {
    this.isVacant = true;
    this.inner.vacate?.();
  }

  restoring(): SnapshotSink {
    return new WholeSnapshot((snapshot) => this.restore(snapshot));
  }
}
