/** A cluster of servers with its clients and its operator. Subclasses decide how the servers are deployed. */

import { authorization } from "../../../host/client/node-transport.js";
import { MemberRole } from "../../../host/core/abi.js";
import { CLUSTER_VERSION } from "../../../host/kv/request.js";
import type { NodeStatus } from "../../../host/node/status.js";
import { isWitness } from "../../../host/port/cluster/served-node.js";
import { REVISION_PATH } from "../../../host/server/api/v1/revision-routes.js";
import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import { shuffled } from "../../base/random.js";
import type { Operation } from "../../checkers/history.js";
import { ALL_KEYS, APP, ApiClient, fromBase64, ROOT, revisionOf } from "./api-client.js";
import { type Backup, takeBackup } from "./backup.js";
import { Flooder } from "./clients/flooder.js";
import { Intruder, isServedAlone, LOCAL } from "./clients/intruder.js";
import { LeaseClient, LockClient } from "./clients/lease-clients.js";
import { PasswordGuesser } from "./clients/password-guesser.js";
import { RegisterClient, registerKeys } from "./clients/register-client.js";
import { WatchClient } from "./clients/watch-client.js";
import type { Workload, WorkloadParts } from "./clients/workload.js";
import type { ServerContext } from "./context.js";
import { type Program, ServerHost } from "./host.js";
import { LaggingMember } from "./lagging-member.js";
import { NameService } from "./name-service.js";
import { Observations } from "./observations.js";
import { mixUpsOf, recoveryOf } from "./tools.js";

/** ms between two checks of the operator. */
const POLL_MS = 200;
/** ms after which no request to a lost cluster is in flight any more. */
export const DRAIN_MS = 4000;
const MAX_UNMOUNTED_MS = 6000;
const MAX_BACKUP_AGE_MS = 3000;
/** The average ms between two compactions. */
const COMPACTION_MS = 4000;
const KEPT_REVISIONS = 30;
/** After one compaction in this many, an import begins. Its source is ahead by up to so many revisions. */
const RAISE_ONE_IN = 4;
const MAX_SOURCE_LEAD = 1_000_000;
/** The choices for which files survive the loss of a log. */
const KEPT_FILES = [/node\.json$/, /node\.json\.copy$/, /node\.json|\.image$/];

export interface ClusterPlan {
  /** Names the cluster in reports, and begins its values. */
  readonly tag: string;
  readonly size: number;
  readonly users: boolean;
  readonly clients: number;
  readonly watchers: number;
  readonly lessees: number;
  readonly lockers: number;
}

/** Hands out the ids of a world's machines and clients. */
export interface Registry {
  addHost(create: (id: number) => ServerHost): ServerHost;
  nextClientId(): number;
}

export abstract class SimCluster {
  readonly names = new NameService();
  /** All machines of the cluster, including retired ones. */
  readonly hosts: ServerHost[] = [];
  /** The register operations of the generations that a restore has ended. */
  readonly pastHistories: (readonly Operation[])[] = [];
  seen: Observations;
  /** The member that has lost its log, until the others have repaired it. */
  hostWithoutLog: ServerHost | undefined;
  protected readonly root: ApiClient;
  #workloads: Workload[] = [];
  /** The operator's present task. */
  #task: string | undefined = "the setup";

  constructor(
    protected readonly world: ServerContext,
    private readonly registry: Registry,
    readonly plan: ClusterPlan,
  ) {
    this.seen = new Observations(world, plan.tag);
    this.root = new ApiClient(world, () => this.targets(), ROOT);
  }

  /** The machines that are to be the members. */
  get wanted(): ServerHost[] {
    return this.hosts.filter(({ state }) => state === "member");
  }

  /** The machine that leads in the highest term. */
  get leader(): ServerHost | undefined {
    const leaders = this.targets().filter(({ up }) => up?.node.isLeader === true);
    return leaders.sort((a, b) => (b.up?.status.term ?? 0) - (a.up?.status.term ?? 0))[0];
  }

  /** The operations on registers since the last restore. The initial values count as written before all of them. */
  get history(): Operation[] {
    const before = [...this.seen.initial].map(([key, argument]): Operation => {
      return { client: 0, key, kind: "write", argument, invoked: 0, returned: 0, outcome: "ok", result: null };
    });
    return [...before, ...this.seen.history.operations];
  }

  begin(): void {
    this.deploy(this.plan.size, undefined);
    this.world.spawn(this.#setUp());
  }

  /** Changes the members, unless the operator is busy. */
  changeMembers(): void {
    this.#work("a change of the members", async () => {
      this.world.faults.count("membership");
      await this.change();
    });
  }

  /** Recovers the cluster from one member. Or takes a backup, loses all volumes a little later, and restores it. */
  meetDisaster(): void {
    this.#work("a disaster", () => (this.root.random.oneIn(2) ? this.#loseAndRecover() : this.#loseAndRestore()));
  }

  moveMembers(): void {
    this.#work("a move", async () => this.move?.());
  }

  /** Makes a member lose its log, unless the operator is busy, or the others could not elect a leader without it. */
  loseLog(): void {
    this.#work("the loss of a log", async () => {
      const { wanted, world } = this;
      if (wanted.length < 3 || wanted.some(({ up }) => up === undefined || isWitness(up.node))) return;
      const { random } = this.root;
      const host = wanted[random.below(wanted.length)] as ServerHost;
      const kept = KEPT_FILES[random.below(KEPT_FILES.length)] as RegExp;
      world.faults.count("log-loss", () => `node ${host.id} keeps only the files ${kept}`);
      await this.#repairLoss(host, kept);
    });
  }

  /**
   * Restarts a member on an empty volume for a while, unless the operator is busy. Or all members lose power, and a
   * majority returns first, without its volumes. No empty member may take part.
   */
  emptyVolume(): void {
    this.#work("an empty volume", async () => {
      const { root, wanted, world } = this;
      const isMajority = wanted.length >= 3 && root.random.oneIn(2);
      const others = shuffled(wanted, root.random);
      const emptied = others.splice(0, isMajority ? (wanted.length >> 1) + 1 : 1);
      const { nodes } = world.settings;
      // Nothing tells a first start from one at which all listed members are empty, and the later ones are off.
      const isLikeFirstStart = nodes > 1 && emptied.filter(({ id }) => id <= nodes).length === nodes;
      if (!this.keepsIdWhenEmpty() || isLikeFirstStart) return;
      await this.until(() => wanted.every(({ up }) => up?.isKnownToAll));
      if (!world.faults.on) return;
      world.faults.count("empty-volume", () => `the volumes of nodes ${emptied.map(({ id }) => id)} are not mounted`);
      for (const host of isMajority ? others : []) host.switchOff();
      const mounts = emptied.map((host) => host.unmount());
      for (let ms = root.random.below(MAX_UNMOUNTED_MS); ms > 0 && world.faults.on; ms -= POLL_MS) {
        await world.sleep(POLL_MS);
        const active = emptied.find(({ endpoint }) => (endpoint?.server.status.term ?? 0) > 0);
        if (active !== undefined)
          world.violate("members", `node ${active.id} has lost its data, and takes part under its id`);
        if (emptied.some(({ process }) => process?.events.has("members-missing")))
          world.probe("empty majorities that wait");
      }
      for (const mount of mounts) mount();
      for (const host of isMajority ? others : []) host.switchOn();
    });
  }

  /** Cuts a running follower off until it needs a snapshot, unless the operator is busy. */
  leaveBehind(): void {
    // A cut that began after the faults have stopped could take the bare majority away.
    this.#work("a member that lags", () => this.#lag(() => this.world.faults.on));
  }

  /** Stops a member, and gives its directory and a backup to other programs, unless the operator is busy. */
  mixUp(): void {
    this.#work("a mix-up", async () => {
      const { root, world } = this;
      const backup = await takeBackup(root);
      await this.settled();
      const host = this.wanted[root.random.below(this.wanted.length)] as ServerHost;
      world.faults.count("mix-up", () => `other programs get the directory of node ${host.id}, and a backup`);
      host.tool = mixUpsOf(world, host, backup);
      host.end("kill");
    });
  }

  /** Asks a member for a snapshot or a transfer of leadership. */
  async administer(action: "snapshot" | "transfer", host = this.leader): Promise<void> {
    if (host === undefined) return;
    this.world.faults.count(action);
    const outcome = await this.root.request("POST", `/v1/${action}`, { host, body: action === "transfer" ? "{}" : "" });
    if (outcome.kind === "answer" && outcome.response.status === 200) this.world.probe(`${action}s over HTTP`);
  }

  /** Deletes a key that does not exist, through one member. Resolves with whether that was acknowledged. */
  async writeThrough(host: ServerHost): Promise<boolean> {
    const outcome = await this.root.request("DELETE", "/v1/kv/absent", { host });
    return outcome.kind === "answer" && outcome.response.status === 200;
  }

  /** Why a majority may take no writes while the other members stay away; undefined if it must take them. */
  findException(majority: readonly ServerHost[]): string | undefined {
    if (this.#task === "a disaster") return "the cluster is being recovered";
    const nodes = majority.flatMap(({ up }) => up?.node ?? []);
    const lastIndex = Math.max(...nodes.map(({ status }) => status.lastIndex));
    if (lastIndex === 0 && nodes.length === majority.length) return "a first start needs all members";
    const canLead = nodes.some((node) => node.status.lastIndex === lastIndex && !isWitness(node));
    return canLead || nodes.length < majority.length ? undefined : "only a witness has the last entry";
  }

  /** Why the cluster is not at rest; undefined if it is. */
  pending(): string | undefined {
    if (this.#task !== undefined) return `the operator is not done with ${this.#task}`;
    return this.checkMembership() ?? this.#workloads.find(({ pending }) => pending !== undefined)?.pending;
  }

  /** Lets a member lag, reads all registers once more, and waits until every abandoned lease has expired. */
  async finish(): Promise<void> {
    await this.#lag(() => true);
    const { history } = this.seen;
    const handles = registerKeys(this.world.settings.keys).map(
      (key) => [key, history.begin(0, { key, kind: "read" })] as const,
    );
    const { values } = await this.#list();
    for (const [key, handle] of handles) history.ok(handle, values.get(key) ?? null);
    await this.root.retry(async () => {
      const response = await this.root.etcd("lease/leases", {});
      return response !== undefined && (response.leases ?? []).length === 0 ? true : undefined;
    });
    const { revision } = await this.#list();
    this.seen.revision = Math.max(this.seen.revision, revision);
  }

  /** Why the members do not have the same state yet. Different states at the same index are a violation. */
  checkState(): string | undefined {
    const first = this.leader;
    for (const { id, process, up } of this.wanted) {
      if (up === undefined || first?.up === undefined) return "a member is down, or nobody leads";
      if (up.status.applied !== first.up.status.lastIndex) return `node ${id} has not applied the whole log`;
      if (first.up.status.applied !== up.status.applied) return "the leader has not applied the whole log";
      if (up.store.budget.waiting > 0) return `requests wait for memory at node ${id}`;
      if (!up.isKnownToAll) return `node ${id} has not exchanged storage ids with every member`;
      if (isWitness(up.node)) continue;
      if (!up.store.isReady) return `node ${id} is not ready`;
      if (process?.machine?.space.clusterVersion !== CLUSTER_VERSION)
        return `node ${id} does not have the latest cluster version`;
      if (process.machine.digest() !== first.process?.machine?.digest()) {
        this.world.violate(
          "convergence",
          `the states of nodes ${first.id} and ${id} differ at index ${up.status.applied}`,
        );
      }
    }
    return undefined;
  }

  /** Starts a new cluster, on empty volumes. */
  protected abstract deploy(size: number, backup: Backup | undefined): void;

  /** Makes one change of the members. It begins and ends with a settled cluster. */
  protected abstract change(): Promise<void>;

  /** Restarts members under new host names. Left out for pods, whose names follow from their StatefulSet. */
  protected move?(): Promise<void>;

  /** Makes a new cluster of one member's data. Old members return, and no client asks them. */
  protected abstract recover(survivor: ServerHost): Promise<void>;

  /** Ends the cluster before a restore. */
  protected abstract abandon(): void;

  /** Runs when a restored cluster has settled, and before its clients begin. */
  protected afterRestore?(): Promise<void>;

  /** Whether a machine without its data keeps its id. A pod draws a new one. */
  protected keepsIdWhenEmpty(): boolean {
    return false;
  }

  /** The machines that clients ask. */
  protected targets(): ServerHost[] {
    return this.hosts.filter(({ process, state }) => state === "member" || process !== undefined);
  }

  protected addHost(name: string, program: Program): ServerHost {
    const host = this.registry.addHost((id) => new ServerHost(this.world, id, name, this.names, program));
    this.hosts.push(host);
    return host;
  }

  protected readonly loginHeaders = (): Record<string, string> => ({ authorization: authorization(ROOT) });

  /** Why the wanted machines are not exactly the voters of one cluster; undefined if they are. */
  protected checkMembership(): string | undefined {
    const { wanted } = this;
    const leader = this.leader?.up;
    const down = wanted.find(({ up }) => up === undefined);
    if (down !== undefined) return `node ${down.id} is not up`;
    if (leader === undefined) return `nobody leads cluster ${this.plan.tag}`;
    const { joint, members, pending } = leader.node.configuration();
    if (joint || pending) return "a change of the members is not committed";
    for (const { id, identity, up } of wanted) {
      const roles = members.find((member) => member.id === up?.status.id)?.roles ?? 0;
      if ((roles & MemberRole.VOTER) === 0 || up?.isMember !== true) return `node ${id} is no voter`;
      if (identity === NO_IDENTITY || identity !== leader.identity) return `node ${id} lacks the cluster's identity`;
    }
    return members.length === wanted.length ? undefined : `cluster ${this.plan.tag} has surplus members`;
  }

  protected async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.world.sleep(POLL_MS);
  }

  protected settled(): Promise<void> {
    return this.until(() => this.checkMembership() === undefined);
  }

  #work(task: string, work: () => Promise<void>): void {
    if (this.#task !== undefined) return;
    this.#task = task;
    const run = async () => {
      await this.settled();
      await work();
      await this.settled();
      this.#task = undefined;
    };
    this.world.spawn(run());
  }

  async #lag(mayCut: () => boolean): Promise<void> {
    const { leader, root, wanted, world } = this;
    const followers = wanted.filter((host) => host !== leader && host.up !== undefined && !isWitness(host.up.node));
    const host = wanted.length < 3 ? undefined : followers[root.random.below(Math.max(1, followers.length))];
    if (host?.endpoint === undefined) return;
    if (world.faults.on) world.faults.count("lag", () => `node ${host.id} is cut off until it needs a snapshot`);
    await new LaggingMember(world, this, root, host, host.endpoint, this.registry.nextClientId()).run(mayCut);
  }

  async #repairLoss(host: ServerHost, kept: RegExp): Promise<void> {
    const id = host.up?.status.id;
    const term = host.up?.status.term ?? 0;
    host.loseLog(kept);
    this.hostWithoutLog = host;
    await this.until(() => host.up?.status.running === true);
    this.hostWithoutLog = undefined;
    const status = host.up?.status;
    if (status?.id !== id || (status?.term ?? 0) < term)
      this.world.violate("repair", `node ${host.id} has lost its log, and runs with another id or an earlier term`);
    this.world.probe("lost logs repaired");
  }

  async #setUp(): Promise<void> {
    this.#startClients(this.plan.users ? await this.#enableUsers() : undefined);
    this.#task = undefined;
  }

  /** Returns an index of the log by which users are on. */
  async #enableUsers(): Promise<number> {
    const steps: [string, object][] = [
      ["user/add", ROOT],
      ["user/add", APP],
      ["role/add", { name: "root" }],
      ["role/add", { name: "app" }],
      ["role/grant", { name: "app", perm: { permType: "READWRITE", ...ALL_KEYS } }],
      ["user/grant", { user: ROOT.name, role: "root" }],
      ["user/grant", { user: APP.name, role: "app" }],
    ];
    for (const [path, body] of steps) await this.#changeUsers(path, body);
    if (this.plan.size >= 3 && this.root.random.oneIn(2)) return await this.#enableWithoutMember();
    await this.#changeUsers("enable", {});
    return this.#lastIndex();
  }

  /** The end of the longest log of a running member. */
  #lastIndex(): number {
    return Math.max(...this.hosts.map(({ endpoint }) => endpoint?.server.status.lastIndex ?? 0));
  }

  async #changeUsers(path: string, body: object): Promise<void> {
    await this.root.retry(async () => {
      const outcome = await this.root.request("POST", `/v3/auth/${path}`, { body: JSON.stringify(body) });
      if (outcome.kind !== "answer") return undefined;
      return outcome.response.status === 200 || outcome.response.body.includes("already exists") || undefined;
    });
  }

  /** Turns users on while one member is down. That member then starts alone, and must refuse a stranger. */
  async #enableWithoutMember(): Promise<number> {
    await this.until(() => this.checkMembership() === undefined && this.wanted.every(({ up }) => up?.store.isReady));
    const { wanted, world } = this;
    const absent = wanted[this.root.random.below(wanted.length)] as ServerHost;
    const kill = (host: ServerHost) => {
      host.retire();
      host.end("kill");
    };
    kill(absent);
    await this.#changeUsers("enable", {});
    const enabledAt = this.#lastIndex();
    for (const host of wanted) kill(host);
    absent.start();
    await this.until(() => absent.up !== undefined);
    const stranger = new ApiClient(world, () => [absent], undefined);
    for (const [method, target, body = ""] of LOCAL) {
      const outcome = await stranger.request(method, target, { body });
      if (outcome.kind === "answer" && outcome.response.status !== 503 && !isServedAlone(absent.id, target))
        world.violate("users", `node ${absent.id} is alone, and answers ${method} ${target} without a login`);
    }
    world.probe("members that missed the users");
    for (const host of wanted) host.start();
    return enabledAt;
  }

  /** `enabledAt` is an index of the log by which users are on; undefined in a cluster without users. */
  #startClients(enabledAt: number | undefined): void {
    const { plan, seen, world } = this;
    const targets = () => this.targets();
    const parts = (login: typeof APP | undefined): WorkloadParts => {
      return { world, seen, api: new ApiClient(world, targets, login), id: this.registry.nextClientId() };
    };
    const some = (length: number, Client: new (parts: WorkloadParts) => Workload) =>
      Array.from({ length }, () => new Client(parts(plan.users ? APP : undefined)));
    this.#workloads = [
      ...some(plan.clients, RegisterClient),
      ...some(plan.watchers, WatchClient),
      ...some(plan.lessees, LeaseClient),
      ...some(plan.lockers, LockClient),
      ...(plan.clients > 0 ? [new Flooder(parts(plan.users ? APP : undefined), targets, enabledAt)] : []),
      ...(enabledAt !== undefined
        ? [new Intruder(parts(undefined), targets, enabledAt), new PasswordGuesser(parts(undefined), targets)]
        : []),
    ];
    for (const workload of this.#workloads) world.spawn(workload.run());
    if (plan.watchers > 0) world.spawn(this.#compact(seen));
  }

  async #compact(seen: Observations): Promise<void> {
    const { root, world } = this;
    for (;;) {
      await world.sleep(root.random.below(2 * COMPACTION_MS));
      if (seen.isOver || !world.isServing) return;
      const revision = seen.revision - (root.random.oneIn(2) ? 0 : root.random.below(KEPT_REVISIONS));
      if (revision > 1) await root.etcd("kv/compaction", { revision });
      if (world.faults.on && root.random.oneIn(RAISE_ONE_IN)) this.#work("an import", () => this.#raiseRevision());
    }
  }

  /** Begins an import under traffic, from a source that is ahead. Every member must then show a higher revision. */
  async #raiseRevision(): Promise<void> {
    const { root, seen, world } = this;
    const above = seen.revision + 1 + root.random.below(MAX_SOURCE_LEAD);
    seen.mayHaveGaps = true;
    await root.retry(async () => {
      const outcome = await root.request("POST", REVISION_PATH, { body: JSON.stringify({ above }) });
      return (outcome.kind === "answer" && outcome.response.status === 200) || undefined;
    });
    const { revision } = await this.#list();
    if (revision <= above)
      world.violate("import", `the source was at revision ${above}, and the copy is at ${revision}`);
    const old = await root.etcd("kv/range", { ...ALL_KEYS, revision: above });
    if (old !== undefined) world.violate("import", `revision ${above} is the source's, and can be read in the copy`);
    world.probe("revisions raised");
  }

  /** Loses all members but a leader with its whole log on disk, and recovers from that, so no promise is lost. */
  async #loseAndRecover(): Promise<void> {
    const { wanted, world } = this;
    const hasAll = (own: NodeStatus | undefined) =>
      own !== undefined && own.durable === own.lastIndex && wanted.every(({ up }) => up?.status.term === own.term);
    await this.until(() => hasAll(this.leader?.up?.status));
    const survivor = this.leader as ServerHost;
    world.faults.count("disaster", () => `a cluster is recovered from node ${survivor.id}`);
    const { identity } = survivor;
    survivor.tool = recoveryOf(world, survivor, this.root.random);
    await this.recover(survivor);
    if (survivor.identity === identity)
      world.violate("isolation", `node ${survivor.id} has kept the identity of its former cluster in a recovery`);
  }

  /** Takes a backup, loses the cluster, and restores it. The backup counts as a read of all registers. */
  async #loseAndRestore(): Promise<void> {
    const { seen: old, world } = this;
    const keys = registerKeys(world.settings.keys);
    const reads = keys.map((key) => old.history.begin(0, { key, kind: "read" }));
    const backup = await takeBackup(this.root);
    for (const read of reads) old.history.ok(read);
    await world.sleep(this.root.random.below(MAX_BACKUP_AGE_MS));
    world.faults.count("disaster", () => `all volumes are lost, and a backup of index ${backup.index} is restored`);
    old.isOver = true;
    this.#workloads = [];
    const { length } = this.wanted;
    const oldIndex = this.#lastIndex();
    this.abandon();
    await world.sleep(DRAIN_MS);
    this.deploy(length, backup);
    await this.settled();
    if (this.wanted.some(({ up }) => (up?.status.snapshotIndex ?? 0) <= oldIndex))
      world.violate("restore", `the restored cluster gives out indexes up to ${oldIndex} again, as entity tags`);
    await this.afterRestore?.();
    const { revision, values } = await this.#list();
    const restored = new Set(reads.map((read) => old.history.operations[read]));
    const withResult = (one: Operation) => (restored.has(one) ? { ...one, result: values.get(one.key) ?? null } : one);
    this.pastHistories.push(this.history.map(withResult));
    if (revision < old.revision) {
      world.violate("restore", `clients had seen revision ${old.revision}, and the restored cluster is at ${revision}`);
    }
    world.probe("backups restored");
    this.seen = new Observations(world, this.plan.tag);
    this.seen.initial = new Map([...values].filter(([key]) => keys.includes(key)));
    this.#startClients(this.plan.users ? this.#lastIndex() : undefined);
  }

  async #list(): Promise<{ revision: number; values: Map<string, string> }> {
    const response = await this.root.retry(() => this.root.etcd("kv/range", ALL_KEYS));
    const values = new Map((response.kvs ?? []).map(({ key, value }) => [fromBase64(key), fromBase64(value)]));
    for (const [key, value] of values) this.seen.sawValue(key, value);
    return { revision: revisionOf(response), values };
  }
}
