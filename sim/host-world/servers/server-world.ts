/**
 * A world of servers: the production assembly (host/server/server.ts) without sockets, on simulated disks, clocks and
 * networks. It has one or two clusters of the same name. Clients and operators use only the servers' HTTP API.
 */

import { type CoreModule, shippedCore } from "../../../host/core/module.js";
import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import { describeNonLinearizable } from "../../checkers/linearizability/problem-text.js";
import { checkBareMajority } from "../kernel/bare-majority.js";
import type { ChaosOperator, ChaosTarget } from "../kernel/chaos.js";
import { EventLabel } from "../kernel/event-queue.js";
import { Incarnation } from "../kernel/incarnation.js";
import type { Script } from "../kernel/script.js";
import { World, type WorldTotals } from "../kernel/world.js";
import type { ClusterPlan, Registry, SimCluster } from "./cluster.js";
import type { Addressee, ServerContext } from "./context.js";
import { EditedList } from "./edited-list.js";
import type { ServerHost } from "./host.js";
import { PodCluster } from "./pod-cluster.js";
import { ServeCluster } from "./serve-cluster.js";
import type { ServerWorldSettings } from "./settings.js";

const MICROSECONDS = 1000;
/** ms within which everything must be well after faults stop. Pods look at their members only every ten seconds. */
const RECOVERY_MS = 180_000;
const MAX_MISROUTE_MS = 10_000;
/** The largest step of a time of day, in ms. */
const MAX_CLOCK_STEP_MS = 7_200_000;
/** Lines of the servers' logs in a report. */
const RECENT_LINES = 25;

export class ServerWorld extends World implements ServerContext, Registry {
  readonly hosts: ServerHost[] = [];
  readonly outside: Incarnation;
  readonly clusters: readonly [SimCluster, ...SimCluster[]];
  readonly operator: ChaosOperator = {
    snapshot: (host) => {
      const own = this.hosts[host.id - 1];
      for (const cluster of this.clusters) {
        if (own !== undefined && cluster.hosts.includes(own)) this.spawn(cluster.administer("snapshot", own));
      }
    },
    transfer: () => this.spawn(this.clusters[0].administer("transfer")),
    replaceAny: () => this.clusters[0].changeMembers(),
    meetDisaster: async () => this.clusters[0].meetDisaster(),
    move: () => this.clusters[0].moveMembers(),
    emptyVolume: () => this.clusters[0].emptyVolume(),
    loseLog: () => this.clusters[0].loseLog(),
    mixUp: () => this.clusters[0].mixUp(),
    editList: () => this.#editList(),
    leaveBehind: () => this.clusters[0].leaveBehind(),
    misroute: () => this.#misroute(),
    stepClock: (host) => this.#stepClock(host),
  };
  readonly #touched = new Set<Addressee>();
  /** The leader of each term, by the cluster's identity and the term. */
  readonly #leaders = new Map<string, number>();
  /** The highest commit index of each cluster, by its identity. */
  readonly #commitIndexes = new Map<bigint, number>();
  readonly #lines: string[] = [];
  #editedList: EditedList | undefined;
  #clients = 0;
  #commits = 0;

  constructor(
    readonly settings: ServerWorldSettings,
    readonly module: CoreModule = shippedCore(),
    script?: Script,
  ) {
    super(settings, script);
    const nothing = () => undefined;
    const { queue } = this;
    this.outside = new Incarnation({
      id: 0,
      queue,
      random: this.fork(),
      rate: 1,
      isTearable: () => false,
      onEvent: nothing,
      onEnd: nothing,
    });
    const { clients, nodes, servers } = settings;
    const Cluster = servers.deployment === "pods" ? PodCluster : ServeCluster;
    const create = (plan: ClusterPlan) => new Cluster(this, this, plan);
    const neighbour = {
      tag: "B",
      size: servers.neighbours,
      users: false,
      clients: 0,
      watchers: 1,
      lessees: 0,
      lockers: 0,
    };
    this.clusters = [
      create({ ...servers, tag: "A", size: nodes, clients }),
      ...(servers.neighbours > 0 ? [create(neighbour)] : []),
    ];
  }

  addHost(create: (id: number) => ServerHost): ServerHost {
    const host = create(this.hosts.length + 1);
    this.hosts.push(host);
    return host;
  }

  nextClientId(): number {
    return ++this.#clients;
  }

  begin(): void {
    for (const cluster of this.clusters) cluster.begin();
    this.chaos.begin();
  }

  async finish(): Promise<number | undefined> {
    const { capacity } = this.settings;
    const [main] = this.clusters;
    for (const { names } of this.clusters) names.correctAll();
    const hasServed = await checkBareMajority(this, {
      members: main.wanted,
      isUnfit: (host) => host === main.hostWithoutLog,
      nodeIdOf: ({ up }) => up?.status.id,
      write: (host) => main.writeThrough(host),
      findException: (majority) => main.findException(majority),
    });
    if (!hasServed) return undefined;
    const begun = this.queue.now;
    this.calm();
    for (const host of this.hosts) host.spare();
    if (!(await this.#settle((cluster) => cluster.pending() ?? this.#editedList?.pending))) return undefined;
    const recovery = (this.queue.now - begun) / MICROSECONDS / (capacity.electionTimeout + capacity.electionJitter);
    const unfinished = new Set(this.clusters);
    for (const cluster of unfinished) this.spawn(cluster.finish().then(() => unfinished.delete(cluster)));
    const isWell = await this.#settle((cluster) =>
      unfinished.has(cluster)
        ? "keys cannot be read, or a lease never expires"
        : (cluster.pending() ?? cluster.checkState()),
    );
    for (const history of isWell ? this.#histories() : []) {
      const problem = describeNonLinearizable(history);
      if (problem !== undefined) this.violate("linearizability", problem);
    }
    return recovery;
  }

  totals(): WorldTotals {
    const operations = this.#histories().flat();
    const answered = operations.filter(({ outcome }) => outcome === "ok").length;
    return { commits: this.#commits, operations: operations.length, answered };
  }

  leaderId(): number | undefined {
    return this.clusters[0].leader?.id;
  }

  mayDamage(): boolean {
    return false;
  }

  touched(host: Addressee): void {
    this.#touched.add(host);
  }

  logged(line: string): void {
    this.#lines.push(`${(this.queue.now / MICROSECONDS).toFixed(3)} ms: ${line}`);
    if (this.#lines.length > RECENT_LINES) this.#lines.shift();
  }

  /** The last lines of the servers' logs, which say more about a violation than the last events do. */
  protected override recentEvents(): readonly string[] {
    return [...this.#lines];
  }

  protected check(): void {
    for (const { endpoint, id, identity } of this.#touched) {
      const corruption = endpoint?.server.node.health.corruption;
      if (corruption !== undefined) this.violate("convergence", `states differ: ${JSON.stringify(corruption)}`);
      if (endpoint?.server.node.isLeader !== true || identity === NO_IDENTITY) continue;
      const { commit, term } = endpoint.server.status;
      // A restore or a recovery gives a new identity, and lets the indexes jump.
      const counted = this.#commitIndexes.get(identity) ?? commit;
      this.#commits += Math.max(0, commit - counted);
      this.#commitIndexes.set(identity, Math.max(counted, commit));
      const known = this.#leaders.get(`${identity} ${term}`);
      if (known === undefined) {
        this.#leaders.set(`${identity} ${term}`, id);
        this.elections++;
        this.chaos.elected(id);
      } else if (known !== id) this.violate("election safety", `nodes ${known} and ${id} both lead in term ${term}`);
    }
    this.#touched.clear();
  }

  #histories() {
    return this.clusters.flatMap((cluster) => [...cluster.pastHistories, cluster.history]);
  }

  #settle(check: (cluster: SimCluster) => string | undefined): Promise<boolean> {
    return this.stepUntil(
      () => this.clusters.reduce<string | undefined>((found, cluster) => found ?? check(cluster), undefined),
      this.queue.now + RECOVERY_MS * MICROSECONDS,
      (problem) => `${RECOVERY_MS / 1000} s after faults stopped, ${problem}`,
    );
  }

  /** Lets a host name of the main cluster, mostly the leader's, lead to the other cluster for a while. */
  #misroute(): void {
    const { queue, random } = this;
    const pick = ({ leader, wanted }: SimCluster) =>
      (random.oneIn(2) ? leader : undefined) ?? wanted[random.below(Math.max(1, wanted.length))];
    const [main, other] = this.clusters;
    const [right, wrong] = [pick(main), other && pick(other)];
    if (right === undefined || wrong === undefined) return;
    const duration = random.below(MAX_MISROUTE_MS);
    this.faults.count("misroute", () => `the name of node ${right.id} leads to node ${wrong.id} for ${duration} ms`);
    queue.at(queue.now + duration * MICROSECONDS, EventLabel.CHAOS, 0, main.names.misroute(right.name, wrong));
  }

  /** Starts the scenario in which an operator edits a lone member's list to three. It runs at most once. */
  #editList(): void {
    if (this.#editedList !== undefined) return;
    this.faults.count(
      "edited-list",
      () => `node ${this.hosts.length + 1} founds a cluster, and then lists three members`,
    );
    this.#editedList = new EditedList(this, this);
    this.spawn(this.#editedList.run());
  }

  #stepClock({ id }: ChaosTarget): void {
    const host = this.hosts[id - 1];
    if (host === undefined) return;
    host.skew = this.random.below(2 * MAX_CLOCK_STEP_MS) - MAX_CLOCK_STEP_MS;
    this.faults.count("clock", () => `the time of day is off by ${host.skew} ms`);
  }
}
