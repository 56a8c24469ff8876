/** The log before a member's last restart may have run with other code. These steps keep a new or returning member from running it differently. */

import { sleep } from "../../base/runtime.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramContext } from "../context.js";
import type { StateReplacement } from "./state-replacement.js";

export class EarlierPrograms {
  readonly #lacksState: boolean;
  #joinSnapshot: "none" | "begun" | "ended" = "none";

  /** @param joins whether this member is added to a running cluster */
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly replacement: StateReplacement,
    joins: boolean,
  ) {
    const { interpreter, record, store } = context;
    const isStoreEmpty = store.durability !== undefined && interpreter.storedIndex === 0;
    this.#lacksState = record.facts.hasLog ? isStoreEmpty : joins;
  }

  /** Runs in the machine's queue, before the first entry. */
  prepareReplay(): Promise<void> {
    return this.#lacksState ? this.#takeLeaderState() : this.#borrowOutcomes();
  }

  /**
   * Before the leader adds a member: takes a snapshot if the newest is from before this run. The member would otherwise receive both
   * that snapshot and the state.
   * @returns whether that is done
   */
  prepareJoin(): boolean {
    const { interpreter, node } = this.context;
    const { snapshotIndex } = node.status;
    if (this.#joinSnapshot === "none" && snapshotIndex > 0 && snapshotIndex < interpreter.resumedAt) {
      this.#joinSnapshot = "begun";
      void this.replacement.snapshotSoon().then(() => {
        this.#joinSnapshot = "ended";
      });
    }
    return this.#joinSnapshot !== "begun";
  }

  /** A member without a state takes the leader's, in place of the log before the leader's last restart. */
  async #takeLeaderState(): Promise<void> {
    const { heartbeat, interpreter, node, peers, runtime, signal } = this.context;
    while (!signal.aborted && !node.isLeader) {
      const peer = node.status.leader || peers()[0];
      if (peer === undefined) return;
      const status = await this.monitor.poll(peer);
      const resumedAt = status?.resumedAt ?? 0;
      if (resumedAt > interpreter.index) await this.replacement.replace(resumedAt);
      if (status !== undefined) return;
      await sleep(runtime, heartbeat, signal);
    }
  }

  /** Waits for the leader's status, which brings the outcomes that this member has missed, and the commands that are skipped. */
  async #borrowOutcomes(): Promise<void> {
    const { heartbeat, id, node, runtime, signal } = this.context;
    for (let { leader } = node.status; leader !== 0 && leader !== id && !signal.aborted; { leader } = node.status) {
      if ((this.monitor.statusOf(leader) ?? (await this.monitor.poll(leader))) !== undefined) return;
      await sleep(runtime, heartbeat, signal);
    }
  }
}
