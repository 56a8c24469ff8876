/** A machine that runs the ledger, with the settings that its operator has given it. */

import { describeError } from "../../../host/base/fs-errors.js";
import type { CoreModule } from "../../../host/core/module.js";
import type { Machine } from "../../../host/machine/machine.js";
import { ForeignMajorityError } from "../../../host/member/restore-guard.js";
import { LostDataError } from "../../../host/member/roster.js";
import type { Member } from "../../../host/replica/cluster/membership.js";
import { StoreAheadError } from "../../../host/replica/cluster/store-position.js";
import type { ReplicaNotice } from "../../../host/replica/notices.js";
import type { BackupContents, BackupWriter, ReplicaParts } from "../../../host/replica/parts.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { ClusterVersion } from "../../../host/replica/state/cluster-version.js";
import { type AppliedCommand, StateNeededError } from "../../../host/replica/state/interpreter.js";
import { ChangedOutcomeError } from "../../../host/replica/state/outcome-journal.js";
import type { QueuedMachine } from "../../../host/replica/state/queued-machine.js";
import type { Incarnation } from "../kernel/incarnation.js";
import { addressOf } from "../kernel/network.js";
import { drawPadding, renewWhileSending } from "../kernel/renewals.js";
import type { World } from "../kernel/world.js";
import type { MemberProcess, Program } from "../replicas/context.js";
import { ReplicaHost } from "../replicas/host.js";
import { before } from "./before.js";
import { type DefectContext, FaultyHandlers, STALL_MS } from "./faulty-handlers.js";
import {
  type Drift,
  digestOf,
  durableLedger,
  emptyLedger,
  hasLostHole,
  type Ledger,
  type LedgerCode,
  type LedgerFile,
  type LedgerProgram,
  type MigrationRun,
  type PlainLedger,
  plainLedger,
} from "./machine.js";
import type { Limit, Oracle, View } from "./oracle.js";
import type { PinChecker } from "./pins.js";
import { mayLoseWrites } from "./settings.js";
import { createImport, readLedger, type SqliteDriver, schemasOf, sqliteLedger } from "./sqlite-ledger.js";
import { type StepListener, Steps } from "./steps.js";
import { type DialContext, DiallingTransport } from "./transport.js";
import { watchVerdicts } from "./verdicts.js";

const MICROSECONDS = 1000;
/** The time that a process takes to start. */
const RESTART_MS = 200;
const MAX_PENDING = 60;
/** The clocks of members differ by multiples of this many ms, which is within their tolerance. */
const SKEW_MS = 150;

/** Says what has yet to happen when faults have stopped; undefined if nothing. */
export type Goal = () => string | undefined;

export interface LedgerContext extends DefectContext, DialContext, Pick<World, "fork"> {
  readonly core: CoreModule;
  readonly hosts: readonly LedgerHost[];
  readonly members: readonly LedgerHost[];
  readonly aims: { at(host: LedgerHost): StepListener; repeat(run: () => Promise<void>): Promise<void> };
  readonly goals: Set<Goal>;
  readonly pins: PinChecker;
  readonly invariants: { watch(host: LedgerHost, replica: RunningReplica, isAlive: () => boolean): void };
  /** The settings that are the same in all releases. `storeMs` is the time of each call of a durable ledger's disk. */
  readonly traits: Pick<LedgerProgram, "hasCallers" | "hasDigest" | "startsEarlier" | "stride" | "timerMs"> & {
    readonly storeMs: number;
  };
  /** The SQLite driver. It is set only in a world whose ledger is in SQLite. */
  readonly driver: SqliteDriver | undefined;
  /** The program that a new member gets: the one that the cluster runs, as far as a leader has shown it. */
  readonly activeCode: LedgerCode;
  readonly operator: {
    readonly fatalCommands: {
      readonly skippedOn: ReadonlySet<LedgerHost>;
      infect(machine: Machine, host: LedgerHost, isAlive: () => boolean): Machine;
    };
    /** Starts a change of the members. Returns false if no member can come or go at present. */
    changeMembers(change: string, host: LedgerHost): boolean;
    /** Whether several tasks are running. */
    readonly hasOverlap: boolean;
    /** Whether a task with this name is running. */
    isRunning(task: string): boolean;
    /** Returns a function that tells whether the members have stayed the same since this call. */
    watchMembers(): () => boolean;
  };
  /** The oracle of the present cluster. */
  oracle: Oracle;
  /** The program that was last deployed on all members. */
  code: LedgerCode;
  addHost(): LedgerHost;
  leaderId(): number | undefined;
  /** A new number to append, which is not in the ledger yet. */
  nextItem(): number;
  /** Ends the run at a limit whose remedy needs tools that the operator of this world lacks. */
  endAt(limit: Limit): void;
  /** Adds a line to the story that a failure prints. */
  log(text: string): void;
}

export class LedgerHost extends ReplicaHost {
  declare protected readonly world: LedgerContext;
  address = addressOf(this.id);
  override skew = (this.id % 3) * SKEW_MS;
  /** The member's option `members`; undefined if it starts with `join`. */
  listed: readonly Member[] | undefined;
  /** The member's option `replaces`: the id of the member whose place it takes. */
  replaces: number | undefined;
  /** Whether the member is an initial one, or a start with `join` has succeeded. */
  hasJoined = false;
  /** Whether the member has joined, or is joining, and still runs its first process. */
  isNew = false;
  /** The oracle of the member's own cluster, if that is an earlier one. */
  formerOracle: Oracle | undefined;
  /** The option `restore`. It stays, as it would in a program. */
  backup: BackupContents | undefined;
  /** A command of the operator. It runs before the program, under the same faults, until it has succeeded. */
  tool: ((process: Incarnation) => Promise<void>) | undefined;
  /** Whether the member has lost its volume, and must stay out of the cluster. */
  isEmptied = false;
  /** Whether the member is emptied, and its latest start could reach no peer that would have told it so. */
  isUnaware = false;
  /** Whether the member's store may have entries that a recovery has dropped. */
  mayBeAhead = false;
  /** Whether the member's next process has a release of metalraft without the newest cluster version. */
  isEarlier = false;
  /** Whether the member's first process finds a database in its directory. */
  imports = false;
  /** The program for the member's next start. */
  code: LedgerCode = { version: 1 };
  running = this.code;
  /** Set while the member's code is edited: the index that it had applied, and whether it may replay commands. */
  edit: { readonly upTo: number; readonly mayReplay: boolean } | undefined;
  /** The spans in which this member computes other states. They stay, so a replay would bring the old state back. */
  readonly drifts: Drift[] = [];
  /** The span that an upgrade has taken out of `drifts`. */
  earlierDrift: Drift | undefined;
  /** The member's latest state, as the oracle sees it. */
  view: View | undefined;
  storedAt = 0;
  /** The last index at which any member had run a command when this member's latest process began. */
  startedAfter = 0;
  /** The errors with which the member's processes have stopped, and the kinds of their notices. */
  readonly told: string[] = [];
  /** The values of METALRAFT_SKIP for the member's next start. */
  skipValues: readonly string[] = [];
  /** The handlers of the member's latest process; undefined in a world without faulty handlers. */
  handlers: FaultyHandlers | undefined;
  /** The bundles with which the member has been started, by digest; undefined for those that it has deleted. */
  readonly kept = new Map<string, LedgerCode | undefined>();
  /** No process starts before this time, in ms. */
  #downUntil = 0;
  /** The index of the command that an edit changes. Its record has survived, so a replay must notice. */
  #editedIndex = 0;
  #file: LedgerFile = { ...emptyLedger(0), index: 0 };
  #parts: Pick<ReplicaParts, "bundles" | "schemas"> = {};
  #machine: Machine | undefined;
  /** The release that the member's last error has asked for. */
  #askedFor: LedgerCode | undefined;

  get oracle(): Oracle {
    return this.formerOracle ?? this.world.oracle;
  }

  /** The newest cluster version of the earlier release. Often, the next one makes this ledger's commands atomic. */
  get earlierVersion(): number {
    const { replicas, seed } = this.world.settings;
    if (seed % 5 === 0) return ClusterVersion.EXACT;
    return replicas.isDurable || seed % 3 === 0 ? ClusterVersion.BUNDLES : ClusterVersion.PINNED;
  }

  /** Whether the operator keeps the member from running until further notice. */
  get isKeptDown(): boolean {
    return this.#downUntil === Number.POSITIVE_INFINITY;
  }

  /** The end of the latest pause of the member's process, in ms. */
  get resumesAt(): number {
    return Math.ceil((this.incarnation?.pausedUntil ?? 0) / MICROSECONDS);
  }

  /** Suspends the process. A short pause does not end a longer one, for which events are already waiting. */
  override pause(until: number): void {
    super.pause(Math.max(until, this.incarnation?.pausedUntil ?? 0));
  }

  /** Sets a timer in the member's present process. */
  after(ms: number, task: () => void): void {
    this.incarnation?.after(ms, task);
  }

  /** Waits in the member's present process. It never resolves if that process ends first. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Kills the process, and starts none for this many ms, or until the next call. */
  stayDown(ms: number): void {
    const { world } = this;
    this.#downUntil = world.milliseconds + ms;
    this.end("kill");
    if (Number.isFinite(ms)) void world.sleep(ms + RESTART_MS).then(() => this.boot());
  }

  program({ isAlive, isRestart }: MemberProcess): Program {
    const { id, oracle, world } = this;
    const { faults } = world.settings;
    if (faults.has("stall") || faults.has("bad-release")) this.handlers = new FaultyHandlers(world, this, isAlive);
    this.volume.writesAtOnce = true;
    if (!this.hasJoined) this.code = this.#askedFor ?? world.activeCode;
    this.running = this.code;
    this.startedAfter = oracle.lastIndex;
    this.isNew = !isRestart && this.listed === undefined;
    const digest = digestOf(this.code);
    world.log(`member ${id} starts with version ${this.code.version}${digest ? ` in bundle ${digest}` : ""}`);
    if (digest !== undefined) this.kept.set(digest, this.code);
    const machines = new Map<string, Machine>();
    for (const [each, code] of this.kept) if (code !== undefined) machines.set(each, this.#machineOf(code, isAlive));
    const load = async (each: string) => machines.get(each) as Machine;
    const remove = (each: string) => {
      if (isAlive()) this.kept.set(each, undefined);
      world.probe("bundles deleted");
    };
    this.#parts = { bundles: digest === undefined ? undefined : { digests: [...machines.keys()], load, remove } };
    this.#machine = this.#machineOf(this.code, isAlive);
    const see = (index: number, state: unknown) => {
      const ledger = world.driver === undefined ? (state as Ledger) : readLedger(state);
      this.view = { ...ledger, items: [...ledger.items], mail: [...ledger.mail], index };
      return this.view;
    };
    const violate = (deed: string) => isAlive() && world.violate("decisions", `member ${id} ${deed}`);
    return {
      machine: this.#machine,
      watcher: new Steps(world.aims.at(this), violate, (replica) => world.invariants.watch(this, replica, isAlive)),
      observer: {
        replaced: (index, state) => {
          try {
            if (isAlive()) see(index, state);
          } catch {
            // At a start, a database may have no tables yet, or another bundle may be reopening it.
          }
        },
        applied: (command, state) => {
          if (!isAlive()) return;
          if (this.isEmptied) world.violate("lost data", `member ${id} has lost its data, and takes part again`);
          oracle.applied(this, command, see(command.index, state), this.replica?.version ?? 0);
          this.#checkPin(command, state);
          if (hasLostHole(state)) world.violate("pins", `member ${id} has lost a hole or a Buffer of its state`);
        },
      },
    };
  }

  /** Kills the process, and removes all files. */
  wipe(): void {
    this.end("kill");
    this.kept.clear();
    for (const name of [...this.volume.names.keys()]) this.volume.changeName({ remove: name });
    this.volume.settle();
    this.#emptyStore();
  }

  #checkPin(command: AppliedCommand, state: unknown): void {
    const { id, oracle, replica, world } = this;
    const { record, runtime } = replica?.operations.parts ?? {};
    const isInCluster = this.state === "member" && replica?.node.roles() !== 0;
    const { restoredIndex } = record?.facts ?? {};
    const { clusterVersion } = replica?.operations["context"].interpreter.versions ?? {};
    const member = { id, oracle, offers: runtime?.maxClusterVersion, clusterVersion, isInCluster, restoredIndex };
    world.pins.applied(member, command, world.driver && state, (state as Partial<PlainLedger>).refusedAt);
  }

  #emptyStore(): void {
    this.#file = { ...emptyLedger(0), index: 0 };
    this.directory.empty();
  }

  #machineOf(code: LedgerCode, isAlive: () => boolean): Machine {
    const { driver, operator, settings, traits } = this.world;
    const onMigrated = (ledger: Ledger, isOnCopy = false) => {
      const { index = 0, versions } = this.replica?.operations["context"].interpreter ?? {};
      const isActivation = versions?.version === code.version;
      if (isActivation && isOnCopy) this.world.probe("migrations on a copy");
      const { items } = ledger;
      return isAlive() ? this.#migrate(code, ledger, { member: this.id, items, isActivation, index }) : undefined;
    };
    const isEdited = (index: number) => index === this.#editedIndex;
    const program = { ...code, ...traits, drifts: this.drifts, isEdited, onMigrated };
    const wait = () => (traits.storeMs > 0 && isAlive() ? this.sleep(traits.storeMs) : undefined);
    const padding = settings.faults.has("renewal") ? () => drawPadding(this.world.random) : undefined;
    const disk = { file: this.#file, isAlive, wait, padding };
    const own = () => (settings.replicas.isDurable ? durableLedger(program, disk) : plainLedger(program));
    const [machine, bundle] = [driver === undefined ? own() : sqliteLedger(program, driver), digestOf(code)];
    const bundled = bundle === undefined ? machine : { ...machine, bundle };
    const faulty = this.handlers?.infect(bundled) ?? bundled;
    return settings.faults.has("skip") ? operator.fatalCommands.infect(faulty, this, isAlive) : faulty;
  }

  #migrate({ migration }: LedgerCode, ledger: Ledger, run: MigrationRun) {
    const { world } = this;
    const { drift = 0, fails = false, ms = 0 } = migration?.(run) ?? {};
    ledger.drift += drift;
    const end = () => {
      if (fails) throw new Error("the migration fails");
    };
    world.aims.at(this).mark(run.isActivation ? "the migration at its activation" : "the rehearsal of a migration");
    if (ms > 0 && world.canWait) return this.sleep(ms).then(end);
    if (ms > 0) this.pause(world.queue.now + ms * MICROSECONDS);
    return end();
  }

  protected override launch(): void {
    if (this.world.milliseconds >= this.#downUntil) super.launch();
  }

  protected override async prepare(process: Incarnation): Promise<void> {
    const { driver, realWork } = this.world;
    const parts = this.#parts;
    if (driver !== undefined)
      Object.assign(parts, { schemas: await realWork.track(schemasOf(this.#machine as Machine)) });
    if (driver !== undefined && this.imports) createImport(driver, this.directory.open(), this.#machine as Machine);
    this.imports = false;
    if (this.tool === undefined) return;
    await this.tool(process);
    if (process.alive) this.tool = undefined;
  }

  protected override configure({ directory, join: _, ...parts }: ReplicaParts, incarnation: Incarnation): ReplicaParts {
    const { address, backup, handlers, id, listed, replaces, world } = this;
    const journal = parts.outcomes?.journal;
    const index = Math.min(this.edit?.upTo ?? 0, journal?.last ?? 0);
    this.#editedIndex = journal?.slots(index, index).some(Boolean) ? index : 0;
    const contact = async () => {
      const others = world.members.filter((host) => host !== this);
      return memberOf(others.find(({ up }) => up !== undefined) ?? others[0] ?? this);
    };
    const writeBackup: BackupWriter = async (_, position, pieces) => {
      let bytes = 0;
      for await (const piece of pieces) bytes += piece.length;
      await world.aims.at(this).pass("the backup before a resync");
      return { ...position, bytes };
    };
    const transport = new DiallingTransport(world, incarnation, address, parts.record, this.oracle);
    before(
      transport,
      "send",
      renewWhileSending(world, incarnation, () => this.replica?.node),
    );
    return {
      ...parts,
      ...this.#parts,
      ...(world.driver && directory && { directory }),
      ...(handlers && { watchdog: handlers, stallTimeout: STALL_MS, skipValues: handlers.skipValues }),
      ...(listed === undefined && { join: { address, contact }, replaces }),
      runtime: Object.assign(incarnation, { maxClusterVersion: this.isEarlier ? this.earlierVersion : undefined }),
      restore: backup && (() => backup),
      writeBackup,
      // A call that keeps its place for ever shows only with a low limit.
      maxPending: MAX_PENDING,
      core: world.core,
      members: listed ?? [{ id, address }],
      transport,
      wrapNodeOptions: (options) => {
        this.storedAt = options.appliedIndex ?? 0;
        // At a start, the member loads its own snapshot before it knows a leader.
        const isOfLeader = () => incarnation.alive && this.replica?.leader !== 0;
        const machine = options.machine as QueuedMachine;
        before(machine, "restoring", () => isOfLeader() && this.noticed({ kind: LEADERS_SNAPSHOT, message: "" }));
        return watchVerdicts(world, this, options);
      },
    };
  }

  protected override noticed({ kind, message }: ReplicaNotice): void {
    const { id, world } = this;
    if (kind !== "outbox-failed") world.log(`member ${id}, ${kind}: ${message}`);
    this.told.push(kind);
    if (this.state === "member") this.oracle.noticed(id, kind, message, mayLoseWrites(world.settings));
    if (this.handlers !== undefined) world.printed.push(message);
    if (kind === "resynced" && !this.told.includes("resync-backup"))
      world.violate("kept or given up", `member ${id} has replaced its state without a backup`);
    // The state of a peer would hide that.
    const isDeleted = [...this.kept].some(([digest, code]) => code === undefined && message.includes(digest));
    if (kind === "state-needed" && isDeleted) world.violate("kept bundles", message);
  }

  protected override isExpected(error: unknown): boolean {
    const { oracle, world } = this;
    const [{ cause }, message] = [error as Error, describeError(error)];
    const expect = (probe: string) => {
      world.probe(probe);
      return true;
    };
    world.log(`member ${this.id} stops: ${message}`);
    this.told.push(message);
    if (message.includes("metalraft resync")) oracle.told.add("resync");
    if (this.mayBeAhead && error instanceof StoreAheadError) {
      this.mayBeAhead = false;
      this.end("kill");
      this.#emptyStore();
      return expect("stores ahead of their log refused");
    }
    if (message.includes("the cluster was created without it")) {
      this.end("kill");
      this.#emptyStore();
      return expect("imports that miss the founding");
    }
    const isChanged = cause instanceof ChangedOutcomeError;
    if (this.edit?.mayReplay === true && isChanged) return expect("edited replays stopped");
    const mayDiffer = oracle.state === "drifting" || oracle.state === "disputed";
    if (mayDiffer && (isChanged || cause instanceof StateNeededError)) return expect("split members stopped");
    const hasPassed = ({ view }: LedgerHost) => (view?.shape ?? 0) > (this.replica?.version ?? 0);
    const isLostWithThem =
      world.hosts.some(hasPassed) && !world.hosts.some((each) => each.state !== "retired" && hasPassed(each));
    if (isLostWithThem && message.includes("If all such members are lost"))
      world.endAt("every migrated member is lost before another member has copied its state");
    if (message.includes("has peers, but its settings name none")) {
      this.listed = undefined;
      this.backup = undefined;
      return expect("founders without join refused");
    }
    if (message.includes("migrate()")) return expect("members stopped by a migration");
    // With `restore` and a list that has changed since, it derives another identity.
    const isRefusal = error instanceof LostDataError || error instanceof ForeignMajorityError;
    if (this.isEmptied && isRefusal) return expect("emptied replicas refused");
    return this.#followJoinersError(message) || super.isExpected(error);
  }

  /** Gives a member that joined during a roll-out the release that its error asks for. Returns whether it did. */
  #followJoinersError(message: string): boolean {
    const isAsked = (code: LedgerCode) => {
      const digest = digestOf(code);
      if (message.includes(`so far the cluster runs bundle ${digest},`)) return true;
      if (digest !== undefined) return !this.kept.has(digest) && message.includes(`${digest}, which this member lacks`);
      if (message.includes("once without the option bundle")) return true;
      return code.version > this.running.version && message.includes(`the cluster runs version ${code.version} `);
    };
    const releases = this.world.members.flatMap(({ kept, running }) => [running, ...kept.values()]);
    this.#askedFor = this.listed === undefined ? releases.find((code) => code && isAsked(code)) : undefined;
    if (this.#askedFor === undefined) return false;
    this.oracle.meet("a member joins during a roll-out without the active release");
    this.code = this.#askedFor;
    return true;
  }
}

/** Stands among the kinds of a member's notices for a snapshot that it has received from the leader. */
export const LEADERS_SNAPSHOT = "the leader's snapshot";

export function memberOf({ address, id }: LedgerHost): Member {
  return { id, address };
}
