/** Reports the progress of a snapshot that takes long to arrive. A quick one causes no notice. */

import type { NodeContext } from "../context.js";

const PROGRESS_INTERVAL_MS = 10_000;
/** The `NodeReport.snapshotActivity` of a node that is taking a snapshot. */
export const PREPARING = "preparing a snapshot";

export function describeReceived(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB received`;
}

export class SnapshotProgress {
  readonly #begunAt: number;
  #reportedAt: number;

  constructor(private readonly context: Pick<NodeContext, "id" | "notice" | "now">) {
    this.#begunAt = context.now();
    this.#reportedAt = this.#begunAt;
  }

  /** Emits a notice of the progress if one is due. Call this often: it has no timer. */
  report(activity: string): void {
    const now = this.context.now();
    if (now - this.#reportedAt < PROGRESS_INTERVAL_MS) return;
    this.#reportedAt = now;
    const message = `after ${Math.round((now - this.#begunAt) / 1000)} s, member ${this.context.id} is ${activity}`;
    this.context.notice({ kind: "snapshot-progress", message });
  }
}
