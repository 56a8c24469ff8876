/**
 * The reports of a world's nodes about their store, compared with each other: the changes of every revision, as the
 * first node applied them, and when leases end. Watches and leases are checked against it.
 */

import type { KeySpace } from "../../../host/kv/key-space.js";
import { FIRST_REVISION } from "../../../host/kv/mvcc/revisions.js";
import type { Violate } from "../nodes/applied-log.js";

export class StoreRecord {
  /** The changes of each revision, by its number. */
  readonly #changes = new Map<number, string>();
  /** How far each node has been checked. */
  readonly #seen = new Map<number, number>();
  /** The earliest end of each lease, in ms of virtual time: a client knows that it was renewed. */
  readonly #promised = new Map<bigint, { readonly until: number; readonly since: number }>();

  constructor(
    private readonly now: () => number,
    private readonly judge: Violate,
  ) {}

  /** The latest known revision. */
  get last(): number {
    return Math.max(FIRST_REVISION, ...this.#changes.keys());
  }

  /** A client knows that a lease will live at least until then. @param since a revision that came after it was
   * granted */
  promise(lease: bigint, until: number, since: number): void {
    this.#promised.set(lease, { until, since });
  }

  /** A node has applied something. */
  look(node: number, space: KeySpace): void {
    if (!space.counts) return;
    this.#lookAtLeases(node, space);
    // A node that restarts applies again what it had before.
    const from = Math.max(this.#seen.get(node) ?? FIRST_REVISION, space.compacted - 1, FIRST_REVISION) + 1;
    this.#seen.set(node, space.revision);
    const position = space.history.position(space.change(from));
    if (position === undefined) return;
    const changes = new Map<number, string>();
    space.history.follow(position, (address) => {
      const { key, modRevision, value, version } = space.keyValue(address);
      const text = changeText(version === 0 ? "delete" : "put", key, value, modRevision);
      changes.set(modRevision, (changes.get(modRevision) ?? "") + text);
      return true;
    });
    for (const [revision, text] of changes) this.#compare(node, revision, text);
  }

  /** What a watch must contain for revisions from `from` up to `to`. */
  changes(from: number, to: number): string {
    let text = "";
    for (let revision = from; revision <= to; revision++) text += this.#changes.get(revision) ?? "";
    return text;
  }

  #compare(node: number, revision: number, text: string): void {
    const known = this.#changes.get(revision);
    if (known === undefined) this.#changes.set(revision, text);
    else if (known !== text)
      this.judge("revisions", `node ${node} has ${text} at revision ${revision}, another ${known}`);
  }

  #lookAtLeases(node: number, { leases, revision }: KeySpace): void {
    for (const [id, { since, until }] of this.#promised) {
      if (revision < since || leases.living(id) !== undefined) continue;
      this.#promised.delete(id);
      const early = until - this.now();
      if (early > 0) this.judge("leases", `lease ${id} ends at node ${node}, ${early} ms before it may`);
    }
  }
}

export function changeText(kind: string, key: Uint8Array, value: Uint8Array, revision: number): string {
  return `${kind} ${Buffer.from(key).toString()}=${Buffer.from(value).toString()}@${revision};`;
}
