/** A cluster of `metalraft serve` processes. Its operator changes the members as `metalraft add` and `replace` do. */

import { UsageError } from "../../../host/base/usage-error.js";
import { MEMBERS_PATH, type NewMember } from "../../../host/client/admin-body.js";
import { ClusterClient } from "../../../host/client/cluster-client.js";
import { BASE_HEADER } from "../../../host/client/headers.js";
import { absent, present, replaced } from "../../../host/server/desired-state/members.js";
import { type DesiredState, Retrier, reconcile } from "../../../host/server/desired-state/reconcile.js";
import { viaMemberClient } from "../../../host/server/environment/admin-transport.js";
import type { MemberSpec } from "../../../host/server/lifecycle/cluster-spec.js";
import { parseAddress } from "../../../host/transport/address.js";
import { type Backup, deleteTree, restoreBackup } from "./backup.js";
import { DRAIN_MS, SimCluster } from "./cluster.js";
import type { ServerHost } from "./host.js";
import { simulatedMemberClient } from "./http.js";
import type { NodeConfig } from "./process.js";
import { simulatedRuntime } from "./runtime.js";
import { HTTP_PORT, memberSpecOf, RAFT_PORT, VOLUME_PATH } from "./settings.js";

/** Seconds after which the operator gives a command again. */
const COMMAND_TIMEOUT_S = 30;
/** ms for which a removed member keeps running, at most. */
const MAX_LEFT_RUNNING_MS = 3000;
/** In one new cluster of this many, the last initial member starts late. */
const LATE_ONE_IN = 4;
const MAX_LATE_MS = 8000;
/** One change of the members in this many is made by several operators at once, who each add a learner. */
const RACE_ONE_IN = 4;
const RACING_LEARNERS = 2;
/** The longest pause of one of the learners that are added at once, in microseconds. */
const MAX_LEARNER_PAUSE = 500_000;

type Member = MemberSpec & { readonly http: string };

export class ServeCluster extends SimCluster {
  readonly #members = new Map<ServerHost, Member>();
  /** The machines whose flags have a wrong list of the initial members, with that list. */
  readonly #wrongLists = new Map<ServerHost, readonly Member[]>();
  /** The ids that the operator has begun to remove. Their machines stay wanted until they are retired. */
  readonly #leaving = new Set<number>();
  /** The members for the flag `--moved`, until the cluster has the new addresses. */
  #moved: readonly Member[] | undefined;
  /** The members of the cluster that the next restore replaces. They have kept their volumes. */
  #abandoned: ServerHost[] = [];
  #moves = 0;
  #lastId = 0;

  protected deploy(size: number, backup: Backup | undefined): void {
    const members =
      backup === undefined ? Array.from({ length: size }, () => this.#newMember(false)) : [this.#succeedAbandoned()];
    const hosts = members.map((member) => this.#addMachine(member, { origin: "first", members }, backup));
    const { random } = this.root;
    const late = hosts.length >= 3 && random.oneIn(LATE_ONE_IN) ? hosts.pop() : undefined;
    for (const host of hosts) host.start();
    if (late !== undefined) this.world.spawn(this.#startLate(late, members));
    const joiners = Array.from({ length: size - members.length }, () => this.#join(false));
    // The command may outlast the next task, and must not undo its removals or its move.
    const isWanted = ({ id, raft }: NewMember) =>
      !this.#leaving.has(id) && this.wanted.some((host) => this.#members.get(host)?.raft === raft);
    if (joiners.length > 0)
      this.world.spawn(this.#reconcile(() => (found) => present(joiners.filter(isWanted))(found)));
  }

  /** Starts the last initial member late, or first with a wrong list of members. Until then, nobody may take part. */
  async #startLate(host: ServerHost, members: readonly Member[]): Promise<void> {
    const { root, world } = this;
    const own = this.#members.get(host) as Member;
    const withWitness = members.map((member) => ({ ...member, witness: member === own }));
    const wrong = [withWitness, members.slice(1), undefined][root.random.below(3)];
    if (wrong !== undefined) this.#wrongLists.set(host, wrong);
    if (wrong !== undefined) host.start();
    await world.sleep(root.random.below(MAX_LATE_MS));
    const active = this.hosts.find(({ endpoint }) => (endpoint?.server.status.term ?? 0) > 0);
    if (active !== undefined) world.violate("bootstrap", `node ${active.id} takes part before all members agree`);
    if (host.process?.events.has("members-differ")) world.probe("lists that differ");
    this.#wrongLists.delete(host);
    host.end("kill");
    host.start();
  }

  /** Adds a witness, removes it, or replaces a member. Or several operators add learners. */
  protected async change(): Promise<void> {
    const { random } = this.root;
    const { wanted, world } = this;
    if (random.oneIn(RACE_ONE_IN)) return await this.#addAtOnce();
    const hasWitness = wanted.some((host) => this.#members.get(host)?.witness);
    if (!hasWitness && wanted.length > 1 && random.oneIn(2)) {
      const witness = this.#join(true);
      await this.#reconcile(() => present([witness]));
      world.probe("witnesses added");
      return;
    }
    const host = wanted[random.below(wanted.length)] as ServerHost;
    const { id, witness } = this.#members.get(host) as Member;
    this.#leaving.add(id);
    const successor = witness ? undefined : this.#join(false);
    await this.#reconcile(() => (successor === undefined ? absent([id]) : replaced(id, successor)));
    world.probe("members replaced");
    await world.sleep(random.below(MAX_LEFT_RUNNING_MS));
    host.retire();
  }

  /** Restarts one member, or all, under new host names. */
  protected override async move(): Promise<void> {
    if (this.root.random.oneIn(2)) return this.#moveOne();
    const { wanted, world } = this;
    const suffix = `site-${++this.#moves}`;
    world.faults.count("move", () => `all members move to ${suffix}`);
    this.#moved = wanted.map((host) => this.#rename(host, suffix));
    const hasMoved = ({ up }: ServerHost) =>
      up?.status.changePending === false &&
      up.status.leader !== 0 &&
      up.node.members().every(({ address }) => address.includes(suffix));
    await this.until(() => wanted.every(hasMoved));
    this.#moved = undefined;
    world.probe("servers moved");
  }

  /** Restarts one member under a new host name. Its flags have the name recorded, or else `metalraft add` does. */
  async #moveOne(): Promise<void> {
    const { root, wanted, world } = this;
    const host = wanted[root.random.below(wanted.length)] as ServerHost;
    world.faults.count("move", () => `node ${host.id} moves`);
    const member = this.#rename(host, `site-${++this.#moves}`);
    await this.#reconcile(() => present([{ ...member, role: "voter" }]));
    world.probe("single servers moved");
  }

  #rename(host: ServerHost, suffix: string): Member {
    const member = this.#members.get(host) as Member;
    host.rename(`node-${member.id}-${suffix}`);
    // The flags of all machines share this object.
    return Object.assign(member, { raft: `${host.name}:${RAFT_PORT}`, http: `${host.name}:${HTTP_PORT}` });
  }

  protected abandon(): void {
    this.#abandoned = this.wanted;
    for (const host of this.hosts.splice(0)) {
      host.retire();
      host.end("kill");
    }
  }

  /** Gives the restored node an old member's id and address. The other old members return for a while, and call it. */
  #succeedAbandoned(): Member {
    const { root, world } = this;
    const [first, ...others] = this.#abandoned;
    for (const host of others) host.start();
    const retire = async () => {
      await this.until(() => this.leader !== undefined);
      await world.sleep(root.random.below(MAX_LEFT_RUNNING_MS));
      for (const host of others) host.retire();
    };
    world.spawn(retire());
    return { ...(this.#members.get(first as ServerHost) as Member), witness: false };
  }

  protected async recover(survivor: ServerHost): Promise<void> {
    const { hosts, root, wanted, world } = this;
    const former = wanted.filter((host) => host !== survivor);
    for (const host of hosts.splice(0, hosts.length, survivor)) {
      host.retire();
      host.end("kill");
    }
    await world.sleep(2 * DRAIN_MS);
    for (const host of wanted) host.start();
    await world.sleep(root.random.below(MAX_LEFT_RUNNING_MS));
    await this.settled();
    const joiners = former.map(() => this.#join(false));
    await this.#reconcile(() => present(joiners));
    for (const host of former) host.retire();
    world.probe("servers recovered");
  }

  protected override keepsIdWhenEmpty(): boolean {
    return true;
  }

  /** Has several operators add learners at once: no change may undo another. The learners are removed afterwards. */
  async #addAtOnce(): Promise<void> {
    const { root, world } = this;
    const learners = Array.from(
      { length: RACING_LEARNERS },
      (): NewMember => ({ ...this.#join(false), role: "learner" }),
    );
    const hosts = this.hosts.slice(-RACING_LEARNERS);
    await this.until(() => hosts.every(({ up }) => up !== undefined));
    // The leader asks each new node for its release before it adds it.
    hosts[0]?.pause(world.queue.now + root.random.below(MAX_LEARNER_PAUSE));
    // As the commands do: a request without a base may take effect after the removal below.
    const headers = { [BASE_HEADER]: `${this.leader?.up?.node.configuration().index ?? 0}` };
    const add = async (learner: NewMember) => {
      const outcome = await root.request("POST", MEMBERS_PATH, { headers, body: JSON.stringify(learner) });
      return outcome.kind === "answer" && outcome.response.status === 200 ? [learner.id] : [];
    };
    const added = (await Promise.all(learners.map(add))).flat();
    await this.#reconcile(() => (found) => {
      const lost = added.find((id) => found.members.every((member) => member.id !== id));
      if (lost !== undefined) world.violate("members", `node ${lost} was added, and another change has undone that`);
      return { kind: "done" };
    });
    await this.#reconcile(() => present(learners));
    await this.#reconcile(() => absent(learners.map(({ id }) => id)));
    world.probe("learners added at once");
    for (const host of hosts) host.retire();
  }

  #newMember(witness: boolean): Member {
    return memberSpecOf(++this.#lastId, witness);
  }

  /** Starts a node that waits to be added. */
  #join(witness: boolean): NewMember {
    const member = this.#newMember(witness);
    this.#addMachine(member, { origin: "joined", members: [], join: this.#addresses() }, undefined).start();
    return { ...member, role: "voter" };
  }

  #addMachine(
    member: Member,
    config: Pick<NodeConfig, "origin" | "members" | "join">,
    backup: Backup | undefined,
  ): ServerHost {
    let isPrepared = backup === undefined && config.members.length !== 1;
    const host: ServerHost = this.addHost(parseAddress(member.raft).host, async (process) => {
      if (!isPrepared) {
        // After an interruption, the operator empties the directory, and gives the command again.
        await deleteTree(process.fileSystem, VOLUME_PATH);
        if (backup === undefined) await process.create({ ...config, id: member.id, data: VOLUME_PATH });
        else await restoreBackup(process, backup, VOLUME_PATH, member);
        isPrepared = true;
      }
      const members = this.#wrongLists.get(host) ?? config.members;
      await process.serve({
        ...config,
        members,
        listed: members,
        moved: this.#moved,
        id: member.id,
        data: VOLUME_PATH,
        loginHeaders: this.loginHeaders,
      });
    });
    this.#members.set(host, member);
    return host;
  }

  #addresses() {
    return this.wanted.map(({ name }) => ({ host: name, port: HTTP_PORT }));
  }

  /** Brings the members to a desired state, by repeating the operator's command until it succeeds. */
  async #reconcile(desired: () => DesiredState): Promise<void> {
    const { world } = this;
    const runtime = simulatedRuntime(world.outside, this.root.random);
    const network = simulatedMemberClient(world, world.outside, (name) => this.names.resolve(name));
    for (;;) {
      const client = new ClusterClient(this.#addresses(), viaMemberClient(network, this.loginHeaders));
      try {
        await reconcile(client, desired(), new Retrier(COMMAND_TIMEOUT_S, { runtime }));
        return;
      } catch (error) {
        if (!(error instanceof UsageError)) throw error;
        world.logged(`the operator's command fails: ${error.message}`);
        await this.root.backOff();
      }
    }
  }
}
