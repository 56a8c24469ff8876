/**
 * The code that the cluster runs. The log decides it: the leader appends an activation when all members have a newer version or the same other
 * bundle, so all of them change code and migrate the state at the same index. A member that meets a version which it lacks stops. For a
 * bundle that it lacks, it has a placeholder, which can hold a state and run nothing.
 */

import { describeError, reasonOf } from "../../base/fs-errors.js";
import { RollbackError } from "../../machine/durable-store.js";
import { isPromise, type Machine, type MaybePromise, type StateStore, type Undo } from "../../machine/machine.js";
import { type Origin, Pin } from "../../machine/pin.js";
import type { Rules } from "../../machine/rules.js";
import { checkMigrations, type Migrations } from "../../machine/sqlite/schema/migration-list.js";
import type { Facts } from "../../member/directory/replica-record.js";
import { type BundleCode, BundleCodeError, bundleNeededError, NO_CODE } from "./bundles.js";
import { ClusterVersion, NEWEST_CLUSTER_VERSION, rulesOf } from "./cluster-version.js";
import { runCommand } from "./running-command.js";
import type { Handler, StallMonitor } from "./stall-monitor.js";

/** Ends the message about a state that the program cannot use, as after a switch to another branch. */
export const DEVELOPMENT_HINT = ". In development, you can delete the data directory instead, and start without data";

/** A version of a machine, as members compare it. */
export interface MachineVersion {
  readonly version: number;
  /** The names of the commands. New ones need no new version, but wait until all members have them. */
  readonly commands: readonly string[];
  /** Names the exact code of this version. See {@link Machine.codeDigest}. */
  readonly codeDigest?: string;
  /** The digest of the bundle that has this version. See {@link Machine.bundle}. */
  readonly bundle?: string;
  /** In a member's description: the newest cluster version that its library has. */
  readonly clusterVersion?: number;
  /** In a member's description: the digests of its migrations, unless a bundle pins them. */
  readonly migrations?: Migrations;
  /**
   * In an activation: its scripts of `migrations` run one by one. In a snapshot: the log has had such an activation.
   * In a member's description: the member can apply one.
   */
  readonly isStepwise?: true;
}

export interface Activation extends MachineVersion {
  /** Whether the version before ran with its own code, which a later version cannot stand in for. */
  readonly needsPrevious: boolean;
  /** When the cluster is founded: the id of the member whose store is the first state, in place of `initial`. */
  readonly firstState?: number;
}

export class MigrationError extends Error {
  override readonly name = "MigrationError";
  /** The message for callers. It leaves out the causes of the migration's error, which may quote private data. */
  readonly summary: string;
  constructor(machine: string, version: number, cause: unknown) {
    const subject = `migrate() to version ${version} of machine "${machine}" has failed`;
    super(`${subject}: ${describeError(cause)}`, { cause });
    this.summary = `${subject}: ${reasonOf(cause)}`;
  }
}

/** The migration of the activation at an index has failed, or the store has refused its result. */
export class ActivationError extends Error {
  override readonly name = "ActivationError";
  constructor(
    readonly index: number,
    override readonly cause: MigrationError,
  ) {
    super(cause.message);
  }
}

/** The part of a snapshot's head that is about versions. */
export interface SavedVersions extends MachineVersion {
  /** The version whose shape the state has. It is above `version` only in some snapshots of format 1. */
  readonly stateVersion: number;
  readonly initialFields?: Facts["initialFields"];
}

const digestField = (codeDigest: string | undefined) => (codeDigest === undefined ? {} : { codeDigest });
const bundleField = (bundle: string | undefined) => (bundle === undefined ? {} : { bundle });
const stepwiseField = (isStepwise: boolean | undefined) => (isStepwise ? { isStepwise } : {});

/** Describes a member's program to its peers. */
export function versionOf(
  { bundle, codeDigest, commands, migrations, version }: Machine,
  clusterVersion: number = NEWEST_CLUSTER_VERSION,
): MachineVersion {
  return {
    version,
    commands: Object.keys(commands),
    clusterVersion,
    ...digestField(codeDigest),
    ...bundleField(bundle),
    isStepwise: true,
    ...(migrations && bundle === undefined && { migrations: migrations.map(({ digest }) => ({ digest })) }),
  };
}

/** Whether a member with one release can apply all commands of another. */
export function supports(own: MachineVersion, other: MachineVersion): boolean {
  if (other.bundle !== undefined) return own.bundle === other.bundle;
  if (checkMigrations(own.migrations, other.migrations) !== undefined) return false;
  if (own.version !== other.version) return own.version > other.version;
  if (own.codeDigest && other.codeDigest && own.codeDigest !== other.codeDigest) return false;
  return other.commands.every((name) => own.commands.includes(name));
}

function describeOtherBundle(active: MachineVersion, { bundle }: MachineVersion): string {
  if (active.bundle === undefined)
    return "the cluster runs no bundle yet: join without the option bundle, and add it afterwards";
  if (active.bundle === NO_CODE)
    return "the cluster has been restored, and has activated no bundle yet: start all its members first";
  const own = bundle === undefined ? "no bundle" : `bundle ${bundle}`;
  return `the cluster runs bundle ${active.bundle}, and this member has ${own}: join with the active bundle`;
}

function describeOtherCode({ codeDigest, version }: MachineVersion): string {
  const file = codeDigest === undefined ? "another file" : `the file with the sha256 ${codeDigest}`;
  return `the cluster runs version ${version} of its machine, from ${file}: use that file, or one that was built with it as --previous`;
}

/** A machine and its previous ones, newest first. */
function chainOf(machine: Machine | undefined): Machine[] {
  return machine === undefined ? [] : [machine, ...chainOf(machine.previous)];
}

export interface MissingBundle {
  readonly description: string;
  /** Set if the bundle's files are there, but its code does not load. The description then ends with the remedy. */
  readonly isIntact?: true;
}

/** The occasion of a migration. A state in memory that is migrated as its snapshot loads has neither field. */
interface MigrationRun {
  readonly origin?: Origin;
  /** The index of the activation, if a stall of the migration may cancel it. */
  readonly activation?: number | undefined;
}

export interface VersionsOptions {
  readonly machine: Machine;
  readonly store: StateStore;
  readonly bundles?: BundleCode | undefined;
  readonly stalls?: StallMonitor;
  /** With `development`, the program's own code runs the entries of all bundles. */
  readonly isDevelopment?: boolean;
  /**
   * Whether a durable machine may lack the code of a version: because its store is a copy from a later one, or because
   * it is alone and about to migrate (start/lone-start.ts).
   */
  mayLackCode?(version: number): boolean;
  /** Called when a kept bundle is needed, and cannot be run. */
  onUnusable?(digest: string, error: unknown): void;
}

export class Versions {
  /** The {@link ClusterVersion} that the log has reached. */
  clusterVersion: number = ClusterVersion.FIRST;
  /** The key of the handlers' randomness. Set exactly from {@link ClusterVersion.PINNED} on. */
  randomKey: string | undefined;
  /** The fields that the code which ran last expects of the state. A restore needs them: upgrades/state-checks.ts. */
  initialFields: Facts["initialFields"];
  /** Whether a version has ended that the program does not have. A rebuild of the state must not begin before that. */
  hasPassedUnknownVersion = false;
  readonly #options: VersionsOptions;
  readonly #own: Machine;
  readonly #bundles: BundleCode | undefined;
  /** The machines of the kept bundles that have been loaded, by digest. */
  readonly #loaded = new Map<string, Machine>();
  readonly #faults = new Map<string, unknown>();
  readonly #store: StateStore;
  /** The machine whose `open` has opened a durable store. */
  #opener: Machine;
  #bundle: string | undefined;
  /** The active bundle's machine, or else the program's, with its previous ones. Empty if that bundle is missing. */
  #machines: readonly Machine[];
  #version = 0;
  #hasRunStepwise = false;
  #commands = new Set<string>();
  #machine: Machine;

  /** @param logTime returns the latest time of day in the log */
  constructor(
    options: VersionsOptions,
    private readonly logTime: () => number,
  ) {
    const { bundles, machine: own, store } = options;
    this.#options = options;
    this.#own = own;
    this.#bundles = bundles;
    this.#opener = own;
    this.#machines = chainOf(own);
    this.#machine = own;
    this.#store = store;
  }

  /** The release that the log has activated; version 0 before the first. */
  get active(): MachineVersion {
    const code = { ...digestField(this.#machine.codeDigest), ...bundleField(this.#bundle) };
    return { version: this.#version, commands: [...this.#commands], ...code };
  }

  /** The rules of the code that runs. */
  get rules(): Rules {
    return this.#rulesFor(this.#machines);
  }

  #rulesFor(chain: readonly Machine[]): Rules {
    return rulesOf(this.clusterVersion, this.#bundle !== undefined && chain[0]?.isEarlierBundle === true);
  }

  /** Whether a command that throws is undone. */
  get isAtomic(): boolean {
    const { isAtomic, isAtomicByDefault, undoLog } = this.#machine;
    if (undoLog !== undefined) return isAtomic === true && this.rules.undoesInMemory;
    return isAtomic === true && (isAtomicByDefault !== true || this.clusterVersion >= ClusterVersion.PINNED);
  }

  /** The digest of the active bundle. */
  get bundle(): string | undefined {
    return this.#bundle;
  }

  /** The digest of the code that runs queries and timers. Until the log has named a bundle, that is the member's own. */
  get runningBundle(): string | undefined {
    return this.#bundle ?? this.#machine.bundle;
  }

  get hasBundles(): boolean {
    return this.#bundles !== undefined;
  }

  /** Whether this member has the code of several versions or bundles. */
  get hasEarlierCode(): boolean {
    return (
      this.#own.previous !== undefined || this.#bundles?.digests.some((digest) => digest !== this.#own.bundle) === true
    );
  }

  get version(): number {
    return this.#version;
  }

  /** The code that runs: that of the active version, or else the oldest later one. The state has its shape. */
  get machine(): Machine {
    return this.#machine;
  }

  /** Whether {@link machine} is a placeholder, which can run nothing. */
  get lacksCode(): boolean {
    return !this.#machines.includes(this.#machine);
  }

  /** Throws if the program {@link lacksCode}, unless the missing code is a bundle's. */
  expectCode(): void {
    if (this.lacksCode && this.#machines.length > 0) throw this.#lacksPrevious(this.#version);
  }

  /** Describes the bundle that a release needs and this member cannot run; undefined if it has the code. */
  findMissingBundle(release: MachineVersion = this.active): MissingBundle | undefined {
    const bundle = this.#bundleOf(release);
    if (this.#chainOf(bundle).length > 0) return undefined;
    const digest = bundle ?? this.#bundles?.standIn ?? NO_CODE;
    if (digest === NO_CODE) return { description: "the program from before its first bundle, which this member lacks" };
    const fault = this.#faults.get(digest);
    if (fault instanceof BundleCodeError)
      return { description: `bundle ${digest}, but ${fault.message}`, isIntact: true };
    const problem =
      fault === undefined ? "which this member lacks" : `whose copy on this member is unusable (${reasonOf(fault)})`;
    return { description: `bundle ${digest}, ${problem}` };
  }

  /**
   * Loads the kept bundle of a release, because the state or the log needs it now. Until then, a placeholder stands for it.
   * @returns undefined if there is nothing to load
   */
  loadCode(release: Pick<MachineVersion, "bundle">): Promise<void> | undefined {
    const bundles = this.#bundles;
    const bundle = this.#bundleOf(release);
    const digest = bundle ?? bundles?.standIn ?? NO_CODE;
    const isSettled = digest === this.#own.bundle || this.#loaded.has(digest) || this.#faults.has(digest);
    if (isSettled || bundles?.digests.includes(digest) !== true) return undefined;
    const use = (machine: Machine) => {
      this.#loaded.set(digest, machine);
      if (this.#machines.length === 0)
        this.#use(this.#version, [...this.#commands], this.#machine.version, this.#bundle);
    };
    return bundles.load(digest).then(use, (error: unknown) => {
      this.#faults.set(digest, error);
      this.#options.onUnusable?.(digest, error);
    });
  }

  /**
   * Reopens a durable store with the code of a release, because that code brings its own SQL functions. Call it outside of any transaction.
   * @returns undefined if that changes nothing
   */
  openStore(release: Pick<MachineVersion, "bundle">): Promise<void> | undefined {
    if (!this.hasBundles) return undefined;
    const loading = this.loadCode(release);
    if (loading !== undefined) return loading.then(() => this.openStore(release));
    const [opener = this.#opener] = this.#chainOf(this.#bundleOf(release));
    if (opener === this.#opener) return undefined;
    this.#opener = opener;
    return this.#store.reopen?.(opener);
  }

  /** Whether the state has the shape of a version that is not active yet. The earlier program could not load a snapshot of it. */
  get isMigratedEarly(): boolean {
    return this.#version > 0 && this.#machine.version > this.#version && this.#machine.migrate !== undefined;
  }

  /** Whether members can compare their states under the code that runs. A durable machine needs a digest for that. */
  get isComparable(): boolean {
    return this.#machine.isDurable !== true || this.#machine.digest !== undefined;
  }

  /** Names how states are compared (`ComparisonPolicy.method`). Code that stands in for another version has its own. */
  get comparisonMethod(): string {
    const { digest, version } = this.#machine;
    return `${version === this.#version ? "" : `version ${version} `}${digest?.method ?? ""}`;
  }

  /**
   * Whether the activation of a version would run a migration on this member.
   * @param code default: the program's own
   */
  migratesTo(target: number, code: Pick<MachineVersion, "bundle"> = this.#own): boolean {
    const from = this.#machine.version;
    const migrates = ({ migrate, version }: Machine) => version > from && version <= target && migrate !== undefined;
    return this.#version > 0 && this.#chainOf(this.#bundleOf(code)).some(migrates);
  }

  /**
   * Runs the migrations of the program to a version, and keeps none of their changes.
   * @param inspect gets the migrated state, if there is a migration
   * @param time the migration's clock. Members with equal states and times get equal results
   * @throws {MigrationError}
   */
  async rehearse(
    version: number,
    inspect?: (state: unknown) => unknown,
    time = this.logTime(),
  ): Promise<Undo | undefined> {
    const chain = chainOf(this.#own);
    const target = chain.findLast((each) => each.version >= version)?.version ?? version;
    if (!this.migratesTo(target)) return undefined;
    await this.openStore(this.#own);
    try {
      // No entry has this index, so the activation draws other random values.
      const run = { origin: { index: 0, seedLow: 0, seedHigh: 0, time } };
      const migrate = (state: unknown) => this.#migrated(chain, state, this.#machine.version, target, run);
      return await this.#store.rehearse?.(
        inspect === undefined ? migrate : async (state) => inspect(await migrate(state)),
      );
    } catch (error) {
      if (error instanceof MigrationError || error instanceof RollbackError) throw error;
      throw new MigrationError(this.#machine.name, target, error);
    } finally {
      await this.openStore(this.active);
    }
  }

  /** Runs a handler under the stall monitor. Only a durable machine's handlers may be asynchronous. */
  run<Result>(handler: Handler, call: () => Result): Result {
    const { stalls } = this.#options;
    const run =
      handler.kind === "command" ? () => runCommand(this.#machine, handler.name, this.rules.refusesSends, call) : call;
    return stalls === undefined ? run() : stalls.run(handler, run, this.#store.durability !== undefined);
  }

  /**
   * Runs a query or a timer's function. In memory, it gets the same kind of state as the commands do.
   * @param onUndone called if it has written to the state, and that was undone
   */
  read<Result>(handler: Handler, state: unknown, reader: (state: unknown) => Result, onUndone?: () => void): Result {
    const { undoLog } = this.#machine;
    return this.run(handler, () => {
      if (undoLog === undefined) return reader(state);
      return this.isAtomic ? undoLog.read(state, reader, onUndone) : undoLog.bypass(() => reader(state));
    });
  }

  /** Applies an entry that raises the cluster version. The first key stays, as two leaders may each propose one. */
  raise(clusterVersion: number, randomKey: string | undefined): void {
    this.clusterVersion = Math.max(this.clusterVersion, clusterVersion);
    this.randomKey ??= randomKey;
  }

  /** A new pin for one run of a handler; undefined below {@link ClusterVersion.PINNED}. A store may repeat a run. */
  pinOf(origin: Origin | undefined, part?: string, chain = this.#machines): Pin | undefined {
    if (this.randomKey === undefined || origin === undefined) return undefined;
    return new Pin(this.randomKey, origin, this.#rulesFor(chain), part);
  }

  /** Runs a command, `initial` or a migration with the clock and the randomness of a pin. */
  runPinned<Result>(pin: Pin | undefined, call: () => Result, { withPin } = this.#machine): Result {
    if (pin === undefined) return call();
    const { durability } = this.#store;
    durability?.isolation?.pin(pin);
    if (withPin === undefined) return call();
    // A store with isolation ends the pin's use itself.
    if (durability === undefined || durability.isolation !== undefined) return withPin(pin, call);
    const end = () => {
      pin.isInUse = false;
    };
    let result: Result | undefined;
    try {
      result = withPin(pin, call);
      return result;
    } finally {
      if (isPromise(result)) result.then(end, end);
      else end();
    }
  }

  hasCommand(name: string): boolean {
    return this.#commands.has(name);
  }

  /** Says why a member with this release cannot join; undefined if it can. */
  checkJoin(release: MachineVersion): string | undefined {
    const { active } = this;
    if (release.bundle !== active.bundle) return describeOtherBundle(active, release);
    if (this.clusterVersion >= ClusterVersion.PINNED && (release.clusterVersion ?? 0) < this.clusterVersion)
      return "all members run a later release of metalraft: upgrade it";
    if (supports(release, active)) return checkMigrations(release.migrations, this.#machine.migrations);
    if (active.codeDigest !== undefined) return describeOtherCode(active);
    return `the cluster runs version ${active.version} with the commands ${active.commands.join(", ")}: upgrade its program`;
  }

  /**
   * The entry with which a leader activates its release.
   * @param mayStep whether the members can run the scripts of `migrations` one by one
   */
  activationOf({ bundle, codeDigest, commands, version }: MachineVersion, mayStep: boolean): Activation {
    const needsPrevious = this.#bundle === undefined && this.#machine.version === this.#version;
    const steps = stepwiseField(mayStep && version > this.#version && this.#own.needsSteps?.(this.#version));
    return { version, commands, needsPrevious, ...digestField(codeDigest), ...bundleField(bundle), ...steps };
  }

  /**
   * Applies an activation: switches to its code, and migrates the state.
   * @param changesState false if the store already holds the effect of this entry
   * @param isNew false if later commands are known to have run
   */
  activate(activation: Activation, changesState: boolean, origin: Origin, isNew: boolean): MaybePromise<void> {
    const { commands, needsPrevious, version } = activation;
    const [before, from] = [this.#version, this.#machine];
    if (version < before) return;
    this.#expectDigest(activation);
    this.#hasRunStepwise ||= activation.isStepwise === true;
    const bundle = this.#bundleOf(activation);
    if (version > before && before > 0) {
      const isStored = !changesState && this.#options.mayLackCode?.(before) === true;
      if (needsPrevious && from.version !== before && !isStored) throw this.#lacksPrevious(before);
      this.hasPassedUnknownVersion ||= from.version !== before || this.lacksCode;
    }
    // `initial` and `migrate` are part of a version's code.
    if (changesState && !this.#chainOf(bundle).includes(this.#find(version, bundle)))
      throw this.#lacksPrevious(version);
    const to = this.#use(version, commands, version === before ? from.version : version, bundle);
    this.hasPassedUnknownVersion ||= bundle !== activation.bundle;
    if (!changesState) return;
    if (before > 0)
      return this.#migrate(from.version, {
        origin,
        activation: isNew && bundle !== undefined ? origin.index : undefined,
      });
    const initial = (state: unknown) => this.runPinned(this.pinOf(origin, "initial"), () => to.initial?.(state), to);
    return this.#change((state) => this.run({ kind: "initial", version }, () => initial(state)) ?? state);
  }

  /** Returns a function that makes the present version the active one again. */
  savepoint(): () => void {
    const [version, commands, bundle] = [this.#version, this.#commands, this.#bundle];
    const [machine, machines] = [this.#machine, this.#machines];
    return () => {
      [this.#version, this.#commands, this.#bundle] = [version, commands, bundle];
      [this.#machine, this.#machines] = [machine, machines];
    };
  }

  save(): SavedVersions {
    const fields = this.initialFields && { initialFields: this.initialFields };
    if (!this.isMigratedEarly)
      return { ...this.active, ...fields, ...stepwiseField(this.#hasRunStepwise), stateVersion: this.#version };
    throw new Error(
      `version ${this.#machine.version} is not active yet, and with a snapshot of its state this member could not go back: upgrade the ` +
        "other members, or give the machine previous",
    );
  }

  /**
   * Loads a snapshot.
   * @param restore replaces the store's state; undefined if a durable store has it already
   */
  async load(saved: SavedVersions, restore: (() => Promise<void>) | undefined): Promise<void> {
    const { commands, stateVersion, version } = saved;
    this.#expectDigest(saved);
    const needed = Math.max(version, stateVersion);
    const bundle = this.#bundleOf(saved);
    if (restore !== undefined) await this.loadCode(saved);
    this.#find(needed, bundle);
    if (restore !== undefined) {
      await this.openStore(saved);
      await restore().catch(async (error: unknown) => {
        await this.openStore(this.active);
        throw error;
      });
    }
    this.initialFields = saved.initialFields;
    this.#use(version, commands, needed, bundle);
    this.hasPassedUnknownVersion ||= bundle !== saved.bundle;
    this.#hasRunStepwise = saved.isStepwise === true;
    if (version > 0) await this.#migrate(stateVersion, {});
  }

  #expectDigest(release: MachineVersion): void {
    if (this.#machine.codeDigest === undefined || release.version === 0) return;
    const own = this.#machines.find(({ version }) => version === release.version)?.codeDigest;
    if (own === undefined || own !== (release.codeDigest ?? own)) throw new Error(describeOtherCode(release));
  }

  /** The bundle of a release; undefined in development. Throws if it has one, and the program has none. */
  #bundleOf({ bundle }: Pick<MachineVersion, "bundle">): string | undefined {
    if (bundle === undefined || this.#options.isDevelopment === true) return undefined;
    if (this.#bundles === undefined) throw bundleNeededError();
    return bundle;
  }

  /** The machine that runs for a bundle, with its previous ones. Only this method decides that. */
  #chainOf(bundle: string | undefined): Machine[] {
    const digest = bundle ?? this.#bundles?.standIn;
    return chainOf(digest === undefined || digest === this.#own.bundle ? this.#own : this.#loaded.get(digest));
  }

  #use(version: number, commands: readonly string[], needed: number, bundle: string | undefined): Machine {
    this.#machine = this.#find(needed, bundle);
    this.#machines = this.#chainOf(bundle);
    this.#bundle = bundle;
    this.#version = version;
    this.#commands = new Set(commands);
    return this.#machine;
  }

  #find(version: number, bundle: string | undefined): Machine {
    const chain = this.#chainOf(bundle);
    if (chain.length === 0) return this.#placeholder(version);
    const machine = chain.findLast((each) => each.version >= version);
    if (machine === undefined) {
      const [{ migrations, name, version: own }] = chain as [Machine];
      const remedy = migrations === undefined ? "upgrade it" : "keep all migrations that have run in its list";
      const hint = this.#options.isDevelopment === true ? `go back to the newer code${DEVELOPMENT_HINT}` : remedy;
      const lack = migrations === undefined ? "" : `, without migration ${own + 1}`;
      throw new Error(
        `the cluster runs version ${version} of machine "${name}", and this program has version ${own}${lack}: ${hint}`,
      );
    }
    // A durable store can be migrated only once, at the activation.
    const migratesEarly = version > 0 && machine.version > version && machine.migrate !== undefined;
    if (!migratesEarly || this.#store.durability === undefined) return machine;
    if (this.#options.mayLackCode?.(version) !== true) throw this.#lacksPrevious(version);
    return this.#placeholder(version);
  }

  #placeholder(version: number): Machine {
    const { isDurable = false, name, openStore } = this.#own;
    return { name, version, isDurable, previous: undefined, commands: {}, queries: {}, openStore };
  }

  /** Runs the migrations from a version up to the code that runs. */
  #migrate(from: number, run: MigrationRun): MaybePromise<void> {
    return this.#change((state) => this.#migrated(this.#machines, state, from, this.#machine.version, run));
  }

  /** Runs a chain's migrations from one version to another. Returns the migrated state, or a promise of it. */
  #migrated(chain: readonly Machine[], state: unknown, from: number, to: number, run: MigrationRun): unknown {
    const next = chain.findLast(({ version }) => version > from && version <= to);
    if (next === undefined) return state;
    const proceed = (migrated: unknown) => this.#migrated(chain, migrated, next.version, to, run);
    const fail = (error: unknown) => {
      throw new MigrationError(next.name, next.version, error);
    };
    let migrated: unknown;
    try {
      const handler = { kind: "migrate", version: next.version, activation: run.activation } as const;
      const pin = this.pinOf(run.origin, `version ${next.version}`, chain);
      migrated = this.run(handler, () => this.runPinned(pin, () => next.migrate?.(state, from), next)) ?? state;
    } catch (error) {
      fail(error);
    }
    return isPromise(migrated) ? migrated.then(proceed, fail) : proceed(migrated);
  }

  #change(change: (state: unknown) => unknown): MaybePromise<void> {
    const keep = (state: unknown) => {
      this.#store.state = state;
    };
    const state = change(this.#store.state);
    return isPromise(state) ? state.then(keep) : keep(state);
  }

  #lacksPrevious(version: number): Error {
    return new Error(
      `the log has commands of version ${version} of machine "${this.#machine.name}", which need that version's code: give its machine as previous`,
    );
  }
}
