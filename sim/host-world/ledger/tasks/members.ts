/** The operator adds, removes and replaces members, whatever else goes on. The cluster ends with its former size. */

import { StoppedError } from "../../../../host/node/errors.js";
import type { LedgerHost } from "../host.js";
import type { Task } from "./task.js";

/** The ms that a request to remove a member may take. */
const REQUEST_MS = 2000;
const MAX_PAUSE_MS = 2000;

export const CHANGES = ["new member", "removed member", "lost member", "lost member"] as const;

export class Members {
  /** A counter that rises at the beginning and at the end of each change of the members. */
  #changes = 0;
  #tasks = 0;
  /** Whether a member is departing. Only one does so at a time, so that a majority remains. */
  #isDeparting = false;

  get isChanging(): boolean {
    return this.#tasks > 0;
  }

  watch(): () => boolean {
    const changes = this.#changes;
    return () => this.#changes === changes && !this.isChanging;
  }

  /** Makes one change of the members. `host` is the member that goes. */
  async change(task: Task, change: string, host: LedgerHost): Promise<void> {
    this.#changes++;
    this.#tasks++;
    const pause = () => task.world.sleep(task.random.below(MAX_PAUSE_MS));
    if (change === "new member") await this.#add(task).then(pause);
    await task.until("the departure of another member", () => !this.#isDeparting);
    this.#isDeparting = true;
    const leaving = task.joined.includes(host) ? host : task.pickMember();
    const isLost = leaving.isLost || (change === "lost member" && task.joined.length > 2);
    const isLast = task.joined.length < 3 && change !== "new member";
    if (isLost) this.#lose(task, leaving);
    else if (isLast) await this.#add(task);
    const hasSuccessor = isLost && !task.random.oneIn(3);
    await (hasSuccessor ? this.#add(task, leaving) : this.#remove(task, leaving));
    if (change !== "new member" && !hasSuccessor && (isLost || !isLast)) await pause().then(() => this.#add(task));
    this.#isDeparting = false;
    task.world.probe(hasSuccessor ? "successors of lost members" : "members replaced");
    this.#tasks--;
    this.#changes++;
  }

  #lose(task: Task, host: LedgerHost): void {
    task.report("membership", `member ${host.id} is lost`);
    host.isLost = true;
    host.retire();
  }

  /** Adds a member. A first start that succeeds counts as the end of the change, unless an error has said otherwise. */
  async #add(task: Task, replaced?: LedgerHost): Promise<void> {
    const { world } = task;
    // A durable store has outlived the code that wrote it, so the new member's code may compute the old log otherwise.
    const last = Math.min(...world.members.map(({ storedAt }) => storedAt));
    const host = world.addHost();
    if (world.settings.replicas.bundles === undefined) host.drifts.push({ first: 0, last, changesOutcomes: false });
    task.report("membership", `member ${host.id} joins${replaced ? `, in place of member ${replaced.id}` : ""}`);
    host.replaces = replaced?.id;
    host.boot();
    await task.until(`member ${host.id} to join`, () => host.hasJoined);
    if (replaced && host.told.some((text) => text.includes("has not replaced"))) await this.#remove(task, replaced);
    // A later start needs no leader. Until the replacement is committed, a second loss would cost the majority.
    else if (replaced && !host.isNew)
      await task.until(`the replacement of member ${replaced.id}`, () => {
        const configuration = world.leader()?.node.configuration();
        return configuration !== undefined && !configuration.pending && !configuration.joint;
      });
  }

  /** Removes a member: it leaves by itself, or the leader removes it. */
  async #remove(task: Task, host: LedgerHost): Promise<void> {
    const { world } = task;
    const { id } = host;
    const remove = async () => {
      try {
        if (host.up !== undefined && id % 2 === 0) return await host.up.leave();
      } catch (error) {
        if (!(error instanceof StoppedError)) throw error;
      }
      // The leader takes a member that it cannot reach for lost. The operator knows better, and heeds the warning.
      const leader = world.leader();
      if (leader === undefined || !(leader.id === id || world.members.some(isEstablished))) return;
      const { index: base, members } = leader.node.configuration();
      const target = members.filter((member) => member.id !== id);
      await leader.operations.admin.send(leader.id, { kind: "reconfigure", target, options: { base } }, REQUEST_MS);
    };
    if (!host.isLost) host.state = "leaving";
    task.report("membership", `member ${id} is removed`);
    await task.until(`the removal of member ${id}`, async () => {
      const configuration = world.leader()?.node.configuration();
      if (configuration?.members.some((member) => member.id === id) === false)
        return !configuration.pending && !configuration.joint;
      return void (await world.within(REQUEST_MS, remove));
    });
    host.retire();
  }
}

/** Whether a member is a founder, or has caught up after its join. */
function isEstablished({ listed, up }: LedgerHost): boolean {
  return listed !== undefined || up?.operations.parts.record.facts.joinedAt !== undefined;
}
