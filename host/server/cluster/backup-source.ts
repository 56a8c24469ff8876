/** The whole state of a node at one moment, for backups in every protocol. */

import { concatenated } from "../../base/concatenated.js";
import { reasonOf } from "../../base/fs-errors.js";
import { encodeConfiguration } from "../../core/configuration.js";
import type { KvMachine } from "../../kv/machine.js";
import { ClusterError } from "../../port/cluster/cluster-error.js";
import { IdleLimit } from "../../port/cluster/idle-limit.js";
import { type AdministeredNode, isWitness } from "../../port/cluster/served-node.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import type { EntryPosition } from "../../traits/machine.js";

export interface BackupSourceOptions {
  readonly node: Pick<AdministeredNode, "configuration" | "read" | "roles" | "status">;
  readonly machine: Pick<KvMachine, "snapshot">;
  readonly runtime?: ServerRuntime | undefined;
}

/** The image of a snapshot. Its pieces may be read later, while the node continues to work, but not much later. */
export interface Backup extends EntryPosition {
  /** The snapshot's bytes. The store keeps its history until they are read to the end, or `return` is called. */
  readonly image: IdleLimit;
}

export class BackupSource {
  readonly #runtime: ServerRuntime;

  constructor(private readonly options: BackupSourceOptions) {
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
  }

  /**
   * Waits until the node has applied everything that was acknowledged before the request.
   * @param deadline by the runtime's clock
   * @throws {ClusterError} if there is no leader, or the node has no state
   */
  async ready(deadline: number): Promise<void> {
    const { node } = this.options;
    if (isWitness(node)) throw new ClusterError("no state", "this node is a witness, which has no state: ask another");
    let cancel: (() => void) | undefined;
    const late = new Promise<never>((_, reject) => {
      const reason = "no leader says what is committed: try again, or ask another node";
      cancel = this.#runtime.after(Math.max(0, deadline - this.#runtime.now()), () =>
        reject(new ClusterError("no leader", reason)),
      );
    });
    try {
      await Promise.race([node.read("index"), late]);
    } catch (error) {
      if (error instanceof ClusterError) throw error;
      const reason = reasonOf(error);
      throw new ClusterError("no leader", `${reason}: try again, or ask another node`);
    } finally {
      cancel?.();
    }
  }

  /** The current state. Two backups that are taken in the same tick have the same bytes. */
  take(): Backup {
    const { machine, node } = this.options;
    const { applied, term } = node.status;
    const head = encodeConfiguration(node.configuration().members);
    return { index: applied, term, image: new IdleLimit(concatenated([head], machine.snapshot()), this.#runtime) };
  }

  /**
   * Like {@link take}, for a file. Its header has the image's length, so the state is read twice, as of one moment.
   * @returns undefined if the signal has ended the first reading
   */
  async takeMeasured(signal: AbortSignal): Promise<(Backup & { readonly bytes: number }) | undefined> {
    const { turns: slicer } = this.#runtime;
    const { image: counted } = this.take();
    const backup = this.take();
    let bytes = 0;
    let isMeasured = false;
    try {
      for (const piece of counted) {
        bytes += piece.length;
        if (!slicer.hasTime()) await slicer.next();
        if (signal.aborted) return undefined;
      }
      isMeasured = true;
      return { ...backup, bytes };
    } finally {
      if (!isMeasured) backup.image.return();
    }
  }
}
