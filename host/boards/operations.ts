/** The side of a board member that its HTTP port uses: readiness, the status of all members, and the wait for a change. */

import * as v from "#included/valibot";
import { checkReadiness } from "../member/readiness.js";
import type { RaftNode } from "../node/raft-node.js";
import type { WalStorage } from "../storage/wal/wal.js";
import type { NodeId } from "../traits/transport.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import { RpcKind } from "../transport/udp/rpc-format.js";
import type { UdpTransport } from "../transport/udp/udp.js";
import type { Applied } from "./board-machine.js";

/** How long a member may take for its status, in ms. */
const STATUS_TIMEOUT_MS = 1000;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
/** The parts of a board's status line (firmware/node/status.c) that are passed on. */
export const statusLineSchema = v.object({
  id: count,
  role: v.string(),
  term: count,
  leader: count,
  commit: count,
  applied: count,
  last: count,
  snapshot: count,
  keys: count,
  digest: v.string(),
  core: v.string(),
});
export type StatusLine = v.InferOutput<typeof statusLineSchema>;

/** A board also names the machine that it runs, by the first digits of its SHA-256. */
const stateSchema = v.object({ id: count, applied: count, digest: v.string(), machine: v.optional(v.string()) });

export interface BoardParts {
  readonly node: RaftNode<Applied>;
  readonly rpc: Pick<RpcClient, "request">;
  readonly transport: Pick<UdpTransport, "cluster" | "stats">;
  readonly storage: Pick<WalStorage, "stats">;
  readonly directory: string;
  digest(): string;
  /** Why the member takes no more calls; undefined while it takes them. */
  stopReason(): string | undefined;
  notice(notice: { readonly kind: string; readonly message: string }): void;
}

export class BoardOperations {
  readonly #waiting = new Set<() => void>();
  #catchUp: "due" | "running" | "done" = "due";

  constructor(readonly parts: BoardParts) {
    void parts.node.stopped.then(() => this.changed());
  }

  /** Call this when the state or the leader has changed. */
  changed(): void {
    this.#beginCatchUp();
    for (const wake of [...this.#waiting]) wake();
  }

  /** Resolves at the next change, when the member stops, or when the signal is aborted. */
  nextChange(signal: AbortSignal): Promise<void> {
    if (signal.aborted || !this.parts.node.status.running) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiting.delete(wake);
        signal.removeEventListener("abort", wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal.addEventListener("abort", wake);
    });
  }

  /** @returns why the member is not ready; undefined if it is */
  checkReadiness(): string | undefined {
    this.#beginCatchUp();
    return this.parts.stopReason() ?? checkReadiness(this.parts.node, this.#catchUp === "done");
  }

  ownStatus(): StatusLine {
    const { applied, commit, core, id, lastIndex, leader, role, snapshotIndex, term } = this.parts.node.status;
    const digest = this.parts.digest();
    return { id, role, term, leader, commit, applied, last: lastIndex, snapshot: snapshotIndex, keys: 0, digest, core };
  }

  /** @returns undefined if the member does not respond */
  async statusOf(id: NodeId): Promise<StatusLine | undefined> {
    return id === this.parts.node.status.id ? this.ownStatus() : this.#requestStatus(id, statusLineSchema);
  }

  /** The part of a member's status that describes its state; undefined if it does not respond. */
  async stateOf(id: NodeId): Promise<v.InferOutput<typeof stateSchema> | undefined> {
    return id === this.parts.node.status.id ? this.ownStatus() : this.#requestStatus(id, stateSchema);
  }

  async #requestStatus<Status>(id: NodeId, schema: v.GenericSchema<unknown, Status>): Promise<Status | undefined> {
    const outcome = await this.parts.rpc.request({ to: id, kind: RpcKind.STATUS, term: 0, timeout: STATUS_TIMEOUT_MS });
    if (outcome.kind !== "responded") return undefined;
    const line = v.pipe(v.string(), v.parseJson(), schema);
    const { output, success } = v.safeParse(line, Buffer.from(outcome.response.payload).toString());
    return success ? output : undefined;
  }

  #beginCatchUp(): void {
    const { node } = this.parts;
    if (this.#catchUp !== "due" || node.status.leader === 0) return;
    this.#catchUp = "running";
    // Not at once: the node may be in the middle of a step.
    void Promise.resolve()
      .then(() => node.read("index"))
      .then(
        () => "done" as const,
        () => "due" as const,
      )
      .then((next) => {
        this.#catchUp = next;
      });
  }
}
