/**
 * The version of the machine that the cluster runs. The log decides it: the leader appends an activation when all members have a newer version,
 * so all of them change code and migrate the state at the same index. A member that meets a version which it lacks stops.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { RollbackError } from "../../machine/durable-store.js";
import { isPromise, type Machine, type MaybePromise, type StateStore, type Undo } from "../../machine/machine.js";
import { ClusterVersion, NEWEST_CLUSTER_VERSION } from "./cluster-version.js";
import type { Handler } from "./stall-monitor.js";

/** A version of a machine, as members compare it. */
export interface MachineVersion {
  readonly version: number;
  /** A program may gain commands without a new version. They, too, wait until all members have them. */
  readonly commands: readonly string[];
  /** {@link Machine.codeDigest} */
  readonly codeDigest?: string;
  /** In a member's description: the newest cluster version that its library has. */
  readonly clusterVersion?: number;
}

export interface Activation extends MachineVersion {
  /** The version before ran with its own code, which a later version cannot stand in for. */
  readonly needsPrevious: boolean;
  /** At the founding: the member whose store is the first state, in place of `initial`. */
  readonly firstState?: number;
}

export class MigrationError extends Error {
  override readonly name = "MigrationError";
  constructor(machine: string, version: number, cause: unknown) {
    super(`migrate() to version ${version} of machine "${machine}" has failed: ${reasonOf(cause)}`, { cause });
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
  /** Above `version` if the state was migrated before the activation. Only 0.2.0 wrote such snapshots. */
  readonly stateVersion: number;
}

const digestField = (codeDigest: string | undefined) => (codeDigest === undefined ? {} : { codeDigest });

export function versionOf({ codeDigest, commands, version }: Machine): MachineVersion {
  return {
    version,
    commands: Object.keys(commands),
    clusterVersion: NEWEST_CLUSTER_VERSION,
    ...digestField(codeDigest),
  };
}

/** Whether a member with one release can apply all commands of another. */
export function supports(own: MachineVersion, other: MachineVersion): boolean {
  if (own.version !== other.version) return own.version > other.version;
  if (own.codeDigest && other.codeDigest && own.codeDigest !== other.codeDigest) return false;
  return other.commands.every((name) => own.commands.includes(name));
}

function describeOtherCode({ codeDigest, version }: MachineVersion): string {
  const file = codeDigest === undefined ? "another file" : `the file with the sha256 ${codeDigest}`;
  return `the cluster runs version ${version} of its machine, from ${file}: use that file, or one that was built with it as --previous`;
}

export class Versions {
  /** A {@link ClusterVersion}. */
  clusterVersion: number = ClusterVersion.V0_2;
  /** Whether a durable store may stay at a version that the program has no code for, until its migration (start/lone-start.ts). */
  mayLackCode = () => false;
  /** See `Interpreter.watch`. */
  watch = (_handler: Handler, result: unknown) => result;
  /** Whether a version has ended that the program does not have. A rebuild of the state must not begin before that. */
  hasPassedUnknownVersion = false;
  /** Newest first. */
  readonly #machines: Machine[] = [];
  readonly #store: StateStore;
  #version = 0;
  #commands = new Set<string>();
  #machine: Machine;

  constructor(newest: Machine, store: StateStore) {
    for (let each: Machine | undefined = newest; each !== undefined; each = each.previous) this.#machines.push(each);
    this.#machine = newest;
    this.#store = store;
  }

  /** The release that the log has activated; version 0 before the first. */
  get active(): MachineVersion {
    return { version: this.#version, commands: [...this.#commands], ...digestField(this.#machine.codeDigest) };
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

  /** @throws if the program {@link lacksCode} */
  expectCode(): void {
    if (this.lacksCode) throw this.#lacksPrevious(this.#version);
  }

  /** Whether the state has the shape of a version that is not active yet. The earlier program could not load a snapshot of it. */
  get isMigratedEarly(): boolean {
    return this.#version > 0 && this.#machine.version > this.#version && this.#machine.migrate !== undefined;
  }

  /** See `ComparisonPolicy.method`. Code that stands in for the active version has its own shape of state, and its own digest. */
  get comparisonMethod(): string {
    const { digest, version } = this.#machine;
    return `${version === this.#version ? "" : `version ${version} `}${digest?.method ?? ""}`;
  }

  /** Whether the activation of a version would run a migration on this member. */
  migratesTo(target: number): boolean {
    const from = this.#machine.version;
    return this.#machines.some(({ migrate, version }) => version > from && version <= target && migrate !== undefined);
  }

  /**
   * Runs the migrations to a version, and keeps none of their changes.
   * @param inspect gets the migrated state, if there is a migration
   * @throws {MigrationError}
   */
  async rehearse(version: number, inspect?: (state: unknown) => void): Promise<Undo | undefined> {
    const target = this.#machines.findLast((each) => each.version >= version)?.version ?? version;
    if (!this.migratesTo(target)) return undefined;
    try {
      const migrate = (state: unknown) => this.#migrated(state, this.#machine.version, target);
      return await this.#store.rehearse?.(
        inspect === undefined ? migrate : async (state) => inspect(await migrate(state)),
      );
    } catch (error) {
      if (error instanceof MigrationError || error instanceof RollbackError) throw error;
      throw new MigrationError(this.#machine.name, target, error);
    }
  }

  hasCommand(name: string): boolean {
    return this.#commands.has(name);
  }

  /** @returns why a member with this release cannot join */
  checkJoin(release: MachineVersion): string | undefined {
    const { active } = this;
    if ((release.clusterVersion ?? ClusterVersion.V0_2) < this.clusterVersion)
      return "all members run a later release of metalraft: upgrade it";
    if (supports(release, active)) return undefined;
    if (active.codeDigest !== undefined) return describeOtherCode(active);
    return `the cluster runs version ${active.version} with the commands ${active.commands.join(", ")}: upgrade its program`;
  }

  /** The entry with which a leader activates its release. */
  activationOf({ codeDigest, commands, version }: MachineVersion): Activation {
    return { version, commands, needsPrevious: this.#machine.version === this.#version, ...digestField(codeDigest) };
  }

  /** @param changesState false if the store already holds the effect of this entry */
  activate(activation: Activation, changesState: boolean): MaybePromise<void> {
    const { commands, needsPrevious, version } = activation;
    const [before, from] = [this.#version, this.#machine];
    if (version < before) return;
    this.#expectDigest(activation);
    if (version > before && before > 0) {
      const isStoredAlone = !changesState && this.mayLackCode();
      if (needsPrevious && from.version !== before && !isStoredAlone) throw this.#lacksPrevious(before);
      this.hasPassedUnknownVersion ||= from.version !== before || this.lacksCode;
    }
    // `initial` and `migrate` are part of a version's code.
    if (changesState && !this.#machines.includes(this.#find(version))) throw this.#lacksPrevious(version);
    const to = this.#use(version, commands, version === before ? from.version : version);
    if (!changesState) return;
    if (before === 0)
      return this.#change((state) => this.watch({ kind: "initial", version }, to.initial?.(state)) ?? state);
    return this.#migrate(from.version);
  }

  /** @returns a function that makes the present version the active one again */
  savepoint(): () => void {
    const [version, commands, machine] = [this.#version, [...this.#commands], this.#machine];
    return () => void this.#use(version, commands, machine.version);
  }

  save(): SavedVersions {
    if (!this.isMigratedEarly) return { ...this.active, stateVersion: this.#version };
    throw new Error(
      `version ${this.#machine.version} is not active yet, and with a snapshot of its state this member could not go back: upgrade the ` +
        "other members, or give the machine previous",
    );
  }

  /**
   * Loads a snapshot.
   * @param restore replaces the store's state
   */
  async load(saved: SavedVersions, restore: () => Promise<void>): Promise<void> {
    const { commands, stateVersion, version } = saved;
    this.#expectDigest(saved);
    const needed = Math.max(version, stateVersion);
    this.#find(needed);
    await restore();
    this.#use(version, commands, needed);
    if (version > 0) await this.#migrate(stateVersion);
  }

  #expectDigest(release: MachineVersion): void {
    if (this.#machine.codeDigest === undefined || release.version === 0) return;
    const own = this.#machines.find(({ version }) => version === release.version)?.codeDigest;
    if (own === undefined || own !== (release.codeDigest ?? own)) throw new Error(describeOtherCode(release));
  }

  #use(version: number, commands: readonly string[], needed: number): Machine {
    this.#machine = this.#find(needed);
    this.#version = version;
    this.#commands = new Set(commands);
    return this.#machine;
  }

  #find(version: number): Machine {
    const machine = this.#machines.findLast((each) => each.version >= version);
    if (machine === undefined) {
      const [{ name, version: own }] = this.#machines as [Machine];
      throw new Error(
        `the cluster runs version ${version} of machine "${name}", and this program has version ${own}: upgrade it`,
      );
    }
    // A durable store can be migrated only once, at the activation.
    const migratesEarly = version > 0 && machine.version > version && machine.migrate !== undefined;
    if (!migratesEarly || this.#store.durability === undefined) return machine;
    if (!this.mayLackCode()) throw this.#lacksPrevious(version);
    const { name, openStore } = machine;
    return { name, version, previous: undefined, commands: {}, queries: {}, openStore };
  }

  /** Runs the migrations from a version up to the code that runs. */
  #migrate(from: number): MaybePromise<void> {
    return this.#change((state) => this.#migrated(state, from, this.#machine.version));
  }

  /** @returns the migrated state, or a promise of it */
  #migrated(state: unknown, from: number, to: number): unknown {
    const next = this.#machines.findLast(({ version }) => version > from && version <= to);
    if (next === undefined) return state;
    const proceed = (migrated: unknown) => this.#migrated(migrated, next.version, to);
    const fail = (error: unknown) => {
      throw new MigrationError(next.name, next.version, error);
    };
    let migrated: unknown;
    try {
      migrated = this.watch({ kind: "migrate", version: next.version }, next.migrate?.(state, from)) ?? state;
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
