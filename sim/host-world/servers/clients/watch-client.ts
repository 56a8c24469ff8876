/**
 * A client that lists all keys and then watches them, as Kubernetes does. It moves from member to member, and must get
 * every revision once, whole and in order.
 */

import { MIN_RAISE } from "../../../../host/kv/mvcc/revisions.js";
import { ALL_KEYS, type EtcdJson, fromBase64, revisionOf } from "../api-client.js";
import type { Change } from "../observations.js";
import { Workload } from "./workload.js";

/** The most ms for which the client watches at one member. */
const MAX_STAY_MS = 3000;
/** One time in this many, the client stays away so long that a compaction may overtake it. */
const ABSENT_ONE_IN = 8;
const MAX_ABSENCE_MS = 5000;

export class WatchClient extends Workload {
  /** The first revision that the client has not received; undefined when it has to list the keys. */
  #next: number | undefined;

  override get pending(): string | undefined {
    const { revision } = this.seen;
    return (this.#next ?? 0) > revision
      ? undefined
      : `watcher ${this.id} waits for revision ${this.#next} of ${revision}`;
  }

  /** Whether the client goes on. Unlike others, it does so after faults stop, until it has caught up. */
  protected override get isActive(): boolean {
    return this.world.isRunning && !this.seen.isOver;
  }

  protected async operate(): Promise<void> {
    const { random, world } = this;
    if (this.#next === undefined || (world.isServing && random.oneIn(2))) await this.#list();
    if (world.isServing && random.oneIn(ABSENT_ONE_IN)) await world.sleep(random.below(MAX_ABSENCE_MS));
    if (this.#next !== undefined && this.isActive) await this.#watch(this.#next);
  }

  async #list(): Promise<void> {
    const response = await this.api.etcd("kv/range", ALL_KEYS);
    if (response === undefined) return;
    for (const { key, mod_revision, value } of response.kvs ?? []) {
      this.seen.sawChange(Number(mod_revision), { key: fromBase64(key), value: fromBase64(value) });
    }
    this.#next = revisionOf(response) + 1;
  }

  async #watch(from: number): Promise<void> {
    let text = "";
    const onChunk = (chunk: Uint8Array) => {
      const lines = (text + Buffer.from(chunk).toString()).split("\n");
      text = lines.pop() ?? "";
      for (const line of lines) if (line !== "") this.#received(JSON.parse(line).result ?? {});
    };
    const body = JSON.stringify({ create_request: { ...ALL_KEYS, start_revision: from } });
    await this.api.request("POST", "/v3/watch", {
      body,
      onChunk,
      timeout: 1 + this.random.below(MAX_STAY_MS >> this.random.below(5)),
    });
  }

  #received({ compact_revision: compacted = "0", events = [] }: EtcdJson): void {
    if (this.#next === undefined) return;
    if (Number(compacted) > 0) {
      this.world.probe("watches overtaken by a compaction");
      if (Number(compacted) <= this.#next) {
        this.world.violate("watches", `a watch from revision ${this.#next} ends for the compaction at ${compacted}`);
      }
      this.#next = undefined;
      return;
    }
    const revisions: { revision: number; changes: Change[] }[] = [];
    for (const { kv, type } of events) {
      const revision = Number(kv.mod_revision);
      if (revisions.at(-1)?.revision !== revision) revisions.push({ revision, changes: [] });
      revisions
        .at(-1)
        ?.changes.push({ key: fromBase64(kv.key), value: type === "DELETE" ? null : fromBase64(kv.value) });
    }
    for (const { changes, revision } of revisions) {
      const isRaised = this.seen.mayHaveGaps && revision >= this.#next + MIN_RAISE;
      if (revision !== this.#next && !isRaised) {
        this.world.violate("watches", `watcher ${this.id} waits for revision ${this.#next}, and gets ${revision}`);
      }
      this.seen.sawRevision(revision, changes);
      this.world.probe("revisions watched");
      this.#next = revision + 1;
    }
  }
}
