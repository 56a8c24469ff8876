/** The world of replicas that campaigns run: the ledger, its clients, and an operator who follows the manual. */

import { MemberRole } from "../../../host/core/abi.js";
import type { CoreModule } from "../../../host/core/module.js";
import { checkBareMajority } from "../kernel/bare-majority.js";
import type { Script } from "../kernel/script.js";
import type { WorldTotals } from "../kernel/world.js";
import type { MemberProcess, Program } from "../replicas/context.js";
import { NoRealWork, RealWork } from "../replicas/real-work.js";
import { ReplicaWorld } from "../replicas/replica-world.js";
import { Aims } from "./aims.js";
import { findException } from "./availability.js";
import { Application } from "./clients/application.js";
import { Callers } from "./clients/callers.js";
import { CarelessCaller } from "./clients/careless-caller.js";
import { LastCommands } from "./clients/last-commands.js";
import { RemoteClient } from "./clients/remote-client.js";
import type { Defect } from "./faulty-handlers.js";
import { type Goal, type LedgerContext, LedgerHost, memberOf } from "./host.js";
import { InvariantChecker } from "./invariant-checker.js";
import { digestOf, type LedgerCode } from "./machine.js";
import { LedgerOperator } from "./operator.js";
import { type Limit, Oracle } from "./oracle.js";
import { PinChecker } from "./pins.js";
import type { LedgerSettings } from "./settings.js";
import { findSqliteDriver } from "./sqlite-ledger.js";
import { Standings } from "./standings.js";
import type { DiallingTransport } from "./transport.js";

/** The ms between two attempts of the final calls at the end of a run. */
const RETRY_MS = 500;
/** The number of last lines of the run's log that a failure prints. */
const STORY_LINES = 60;

export class LedgerWorld extends ReplicaWorld implements LedgerContext {
  declare readonly settings: LedgerContext["settings"];
  declare readonly hosts: LedgerHost[];
  readonly driver = this.#findDriver();
  readonly canWait: boolean;
  override readonly realWork = this.driver === undefined ? new NoRealWork() : new RealWork();
  readonly aims: Aims = new Aims(this, this.fork());
  readonly callers = new Callers(this);
  override readonly operator: LedgerOperator = new LedgerOperator(this, this.callers);
  readonly goals = new Set<Goal>();
  readonly invariants: InvariantChecker = new InvariantChecker(this);
  readonly pins = new PinChecker(this);
  readonly defects = new Set<Defect>();
  readonly printed: string[] = [];
  readonly listeners = new Map<string, DiallingTransport>();
  readonly traits: LedgerContext["traits"];
  oracle = new Oracle(this);
  code: LedgerCode;
  activeCode: LedgerCode;
  readonly #standings = new Standings(this);
  readonly #application = new Application(this, this.fork());
  readonly #story: string[] = [];
  #items = 0;
  #term = 0;
  #checkedAt = 0;

  constructor(
    settings: LedgerSettings,
    readonly core: CoreModule,
    script?: Script,
  ) {
    super(
      { ...settings, members: settings.nodes, keys: { maxBytes: settings.replicas.keyBytes } },
      (process) => this.#programOf(process),
      script,
    );
    const {
      bundles,
      hasCarelessCaller = false,
      isApplication,
      isDurable,
      isImported = false,
      startsEarlier = false,
    } = settings.replicas;
    this.canWait = isDurable && this.driver === undefined;
    this.code = { version: 1, style: bundles === "founded" ? 1 : undefined };
    this.activeCode = this.code;
    const timerMs = isApplication === true ? this.random.pick([1, 300, 3000]) : undefined;
    const [hasDigest, storeMs] = [this.random.oneIn(2), this.random.pick([0, 1, 8])];
    const stride = this.driver === undefined ? 1 : this.random.pick([1, 2]);
    this.traits = { hasCallers: hasCarelessCaller, hasDigest, startsEarlier, storeMs, stride, timerMs };
    const listed = this.hosts.map(memberOf);
    for (const host of this.hosts)
      Object.assign(host, {
        code: this.code,
        hasJoined: true,
        isEarlier: startsEarlier,
        imports: isImported && host.id === 1,
        listed,
      });
  }

  override get members(): readonly LedgerHost[] {
    return this.hosts.filter(({ state }) => state === "member");
  }

  override addHost(): LedgerHost {
    return super.addHost() as LedgerHost;
  }

  nextItem(): number {
    return ++this.#items;
  }

  endAt(limit: Limit): void {
    if (this.isRunning) this.oracle.meet(limit);
    this.isRunning = false;
  }

  override step(): Promise<boolean> {
    return this.isRunning ? super.step() : Promise.resolve(false);
  }

  log(text: string): void {
    if (this.#story.push(`${this.milliseconds} ms: ${text}`) > STORY_LINES) this.#story.shift();
  }

  override begin(): void {
    const { clients, replicas } = this.settings;
    const isServing = () => this.isServing;
    super.begin();
    for (let client = 0; client < clients; client++) this.spawn(this.callers.run(this.fork(), isServing));
    if (replicas.isApplication === true && this.random.oneIn(2))
      this.spawn(new RemoteClient(this, this.fork()).run(isServing));
    if (replicas.startsEarlier === true) this.spawn(this.operator.upgradeLibrary(isServing));
    if (replicas.hasCarelessCaller === true) this.spawn(new CarelessCaller(this, this.fork()).run(isServing));
  }

  /** Ends the run: every member must take a command and have all that was acknowledged, and all goals must be met. */
  override async finish(): Promise<number | undefined> {
    const hasServed = await checkBareMajority(this, {
      members: this.members,
      isUnfit: ({ isEmptied, isKeptDown, isLost }) => isEmptied || isKeptDown || isLost,
      write: (host) => this.#writeThrough(host),
      findException: (majority) => findException(this, majority),
    });
    if (!hasServed) return undefined;
    const recovery = await super.finish(() => this.operator.pending);
    if (recovery === undefined) return undefined;
    if (!(await this.#fallSilent())) return undefined;
    const examine = async (host: LedgerHost) => {
      const goal = () => `member ${host.id} serves no calls`;
      this.goals.add(goal);
      const serves = async () => (await this.callers.append(host)) === "ok" && (await this.callers.read(host)) === "ok";
      // A fault that was aimed before the end may still cost the cluster this member.
      while (host.state === "member" && !(await serves())) await this.sleep(RETRY_MS);
      this.goals.delete(goal);
    };
    for (const host of this.members) this.spawn(examine(host));
    await super.finish(() => this.#findOpenGoal());
    return recovery;
  }

  override totals(): WorldTotals {
    return { ...super.totals(), operations: this.callers.calls, answered: this.callers.answered };
  }

  protected override check(): void {
    this.#application.check();
    this.invariants.check();
    // Many events share a millisecond, and these checks are costly.
    if (this.#checkedAt === this.milliseconds) return;
    this.#checkedAt = this.milliseconds;
    const leader = this.leader();
    const term = leader?.node.term ?? 0;
    if (term > this.#term) this.elections++;
    this.#term = Math.max(this.#term, term);
    const host = leader && this.hosts[leader.id - 1];
    if (host?.state === "member" && leader?.isReady === true) {
      const bundle = leader.operations.activeBundle;
      const isOwn = digestOf(host.running) === undefined && leader.operations.isReleaseActive;
      this.activeCode = host.kept.get(bundle ?? "") ?? (isOwn ? host.running : this.code);
    }
    this.#standings.check();
  }

  protected override recentEvents(): readonly string[] {
    return [...this.#story];
  }

  protected override createHost(id: number): LedgerHost {
    return new LedgerHost(this, id);
  }

  #findDriver(): LedgerContext["driver"] {
    if (this.settings.replicas.isSqlite !== true) return undefined;
    const driver = findSqliteDriver();
    this.probe(driver === undefined ? "runs of SQLite without a driver, on another store" : "runs of SQLite");
    return driver;
  }

  /** Runs the bursts of {@link LastCommands}, if the settings ask for them. Returns false if a rule is broken. */
  async #fallSilent(): Promise<boolean> {
    const { hasVariedClients, isApplication } = this.settings.replicas;
    if (hasVariedClients !== true || isApplication !== true) return true;
    const commands = new LastCommands(this, this.callers, () => this.#findOpenGoal());
    this.spawn(commands.run(this.fork()));
    return (await super.finish(() => commands.pending)) !== undefined;
  }

  async #writeThrough(host: LedgerHost): Promise<boolean> {
    // A host that has yet to be added is no member, and its only contact may be away.
    if (!host.hasJoined && (host.replica?.node.roles() ?? 0) === 0) return true;
    // A command that METALRAFT_SKIP turns off is committed too.
    return ["ok", "CommandSkippedError"].includes(await this.callers.appendPlainly(host));
  }

  #findOpenGoal(): string | undefined {
    for (const goal of this.goals) if (goal() !== undefined) return goal();
    const { members } = this;
    const configured = this.leader()?.node.members() ?? [];
    const roles = configured.map(({ id, roles }) => (roles === MemberRole.VOTER ? id : `${id} without a vote`)).sort();
    const wanted = members.map(({ id }) => id).sort();
    if (String(roles) !== String(wanted)) return `the members are ${roles}, and the operator has asked for ${wanted}`;
    const unready = members.find(({ up }) => up?.isReady !== true || up.operations.seesDifference);
    if (unready !== undefined) return `member ${unready.id} is not ready, or sees a difference`;
    if (members.some(({ view }) => view?.dueAt !== 0)) return "the timer has not fired";
    if (members.some(({ view }) => view?.mail.length !== 0)) return "the outbox has not sent all items";
    return this.oracle.areEqual(members) ? this.invariants.findOpen() : "the members differ";
  }

  /** Returns a function that tells whether nothing has kept a starting member from some peer since this call. */
  #watchReach({ listed }: LedgerHost): () => boolean {
    const { counts } = this.faults;
    const obstacles = () => counts.drop + counts.delay + counts.slow + counts.pause + counts.partition;
    const [before, since, wasWhole] = [obstacles(), this.milliseconds, this.network.isWhole];
    const replicas = this.members.map(({ up }) => up);
    const hasRun = ({ resumesAt, up }: LedgerHost) => up !== undefined && replicas.includes(up) && resumesAt <= since;
    // Without its data, a founder knows only the peers in its settings.
    const isKnown = (peer: LedgerHost) => listed?.some(({ id }) => id === peer.id) ?? true;
    const hasPeer = () => this.members.filter(isKnown).some(hasRun);
    return () => wasWhole && this.network.isWhole && obstacles() === before && hasPeer();
  }

  #programOf(process: MemberProcess): Program {
    const host = this.hosts[process.id - 1] as LedgerHost;
    const hasReachedPeer = this.#watchReach(host);
    const started: Program["started"] = (replica, runtime) => {
      host.isUnaware = host.isEmptied && !hasReachedPeer();
      host.hasJoined = true;
      this.#standings.watchEntries(host, replica, process.isAlive);
      this.#standings.watchHandOvers(host, replica);
      this.#application.start(host, replica, runtime);
      // The member has yet to replay its log. A faulty query would run before a peer could pass on METALRAFT_SKIP.
      if (process.isRestart && this.defects.size === 0) host.after(0, () => this.spawn(this.callers.readOwn(host)));
    };
    return { ...host.program(process), started };
  }
}
