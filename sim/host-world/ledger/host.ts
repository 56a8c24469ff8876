/** A machine that runs the ledger, with the settings that its operator has given it. */

import type { CoreModule } from "../../../host/core/module.js";
import type { Machine } from "../../../host/machine/machine.js";
import { ForeignMajorityError } from "../../../host/member/restore-guard.js";
import { LostDataError } from "../../../host/member/roster.js";
import type { Member } from "../../../host/replica/cluster/membership.js";
import { StoreAheadError } from "../../../host/replica/cluster/store-position.js";
import type { BackupContents, ReplicaParts } from "../../../host/replica/parts.js";
import type { KeptBundles } from "../../../host/replica/state/bundles.js";
import { StateNeededError } from "../../../host/replica/state/interpreter.js";
import { ChangedOutcomeError } from "../../../host/replica/state/outcome-journal.js";
import type { Incarnation } from "../kernel/incarnation.js";
import { addressOf } from "../kernel/network.js";
import type { MemberProcess, Program } from "../replicas/context.js";
import { ReplicaHost } from "../replicas/host.js";
import { type DefectContext, FaultyHandlers, STALL_MS } from "./faulty-handlers.js";
import {
  type Drift,
  digestOf,
  durableLedger,
  type Ledger,
  type LedgerCode,
  type LedgerFile,
  plainLedger,
} from "./machine.js";
import type { Oracle } from "./oracle.js";
import { type DialContext, DiallingTransport } from "./transport.js";

const MICROSECONDS = 1000;
/** The time that a process takes to start. */
const RESTART_MS = 200;

export interface LedgerContext extends DefectContext, DialContext {
  readonly core: CoreModule;
  readonly hosts: readonly LedgerHost[];
  readonly members: readonly LedgerHost[];
  /** That of the present cluster. */
  oracle: Oracle;
  /** The program that was last deployed on all members. */
  code: LedgerCode;
}

export class LedgerHost extends ReplicaHost {
  declare protected readonly world: LedgerContext;
  address = addressOf(this.id);
  /** The option `members`; undefined with `join`. */
  listed: readonly Member[] | undefined;
  /** Set for a member of an earlier cluster. */
  formerOracle: Oracle | undefined;
  /** The option `restore`. It stays, as it would in a program. */
  backup: BackupContents | undefined;
  /** A command of the operator. It runs before the program, under the same faults, until it has succeeded. */
  tool: ((process: Incarnation) => Promise<void>) | undefined;
  /** It has lost its volume, and must stay out. */
  isEmptied = false;
  /** Its store may have entries that a recovery has dropped. */
  mayBeAhead = false;
  /** Its program, while that is not the world's. */
  code: LedgerCode | undefined;
  /** Set while its code is edited: up to which index it had applied the log, and whether its stop may have left commands to replay. */
  edit: { readonly upTo: number; readonly mayReplay: boolean } | undefined;
  /** They stay, so that a replay of the old log would bring the old state back. */
  readonly drifts: Drift[] = [];
  /** See {@link Ledger.drift}. */
  drift = 0;
  /** Those of METALRAFT_SKIP, for its next start. */
  skipValues: readonly string[] = [];
  /** Those of its latest process; undefined in a world without faulty handlers. */
  handlers: FaultyHandlers | undefined;
  /** No process starts before this time, in ms. */
  #downUntil = 0;
  /** The edit changes this command. It is one whose record has survived, so a replay must notice. */
  #editedIndex = 0;
  #file: LedgerFile = { index: 0, items: [] };
  /** The bundles with which it has been started, by digest; undefined for those that it has deleted. */
  readonly #kept = new Map<string, LedgerCode | undefined>();
  #bundles: KeptBundles | undefined;

  get oracle(): Oracle {
    return this.formerOracle ?? this.world.oracle;
  }

  /** The end of its process's latest pause, in ms. */
  get resumesAt(): number {
    return Math.ceil((this.incarnation?.pausedUntil ?? 0) / MICROSECONDS);
  }

  /** Sets a timer in its process. */
  after(ms: number, task: () => void): void {
    this.incarnation?.after(ms, task);
  }

  /** Kills the process, and starts none for this many ms, or until the next call. */
  stayDown(ms: number): void {
    const { world } = this;
    this.#downUntil = world.milliseconds + ms;
    this.end("kill");
    if (Number.isFinite(ms)) void world.sleep(ms + RESTART_MS).then(() => this.boot());
  }

  program({ isAlive }: MemberProcess): Program {
    const { oracle, id, world } = this;
    const { faults } = world.settings;
    if (faults.has("stall") || faults.has("bad-release")) this.handlers = new FaultyHandlers(world, this, isAlive);
    this.volume.writesAtOnce = faults.has("bad-release");
    const own = this.code ?? world.code;
    const digest = digestOf(own);
    if (digest !== undefined) this.#kept.set(digest, own);
    const machines = new Map<string, Machine>();
    for (const [each, code] of this.#kept) if (code !== undefined) machines.set(each, this.#machineOf(code, isAlive));
    const load = async (each: string) => machines.get(each) as Machine;
    const remove = (each: string) => {
      if (isAlive()) this.#kept.set(each, undefined);
      world.probe("bundles deleted");
    };
    this.#bundles = digest === undefined ? undefined : { digests: [...machines.keys()], load, remove };
    return {
      machine: this.#machineOf(own, isAlive),
      observer: {
        replaced: (_, state) => {
          if (isAlive()) this.drift = (state as Ledger).drift ?? 0;
        },
        applied: (command, state) => {
          if (!isAlive()) return;
          if (this.isEmptied) world.violate("lost data", `member ${id} has lost its data, and takes part again`);
          oracle.applied(id, command);
          this.drift = (state as Ledger).drift ?? 0;
          oracle.checkDrift(id, command.index, this.drift);
        },
      },
    };
  }

  #machineOf(release: LedgerCode, isAlive: () => boolean): Machine {
    const { id, world } = this;
    const code = {
      ...release,
      hasTimer: world.settings.replicas.isApplication === true,
      hasCallers: world.settings.replicas.hasCarelessCaller === true,
      drifts: this.drifts,
      isEdited: (index: number) => index === this.#editedIndex,
      onSlowMigration: (runs: number) => {
        if (!isAlive()) return;
        if (runs > 2 && !code.isMigrationFlaky)
          world.violate("migrations", `member ${id} repeats a rehearsal that it has passed`);
        this.pause(world.queue.now + (2 + 2 * (id % 3)) * world.settings.capacity.electionTimeout * MICROSECONDS);
      },
    };
    const machine = world.settings.replicas.isDurable ? durableLedger(code, this.#file, isAlive) : plainLedger(code);
    const bundle = digestOf(code);
    const bundled = bundle === undefined ? machine : { ...machine, bundle };
    return this.handlers?.infect(bundled) ?? bundled;
  }

  /** Kills the process, and removes all files. */
  wipe(): void {
    this.end("kill");
    this.#kept.clear();
    for (const name of [...this.volume.names.keys()]) this.volume.changeName({ remove: name });
    this.volume.settle();
    this.#file = { index: 0, items: [] };
  }

  protected override launch(): void {
    if (this.world.milliseconds >= this.#downUntil) super.launch();
  }

  protected override async prepare(process: Incarnation): Promise<void> {
    if (this.tool === undefined) return;
    await this.tool(process);
    if (process.alive) this.tool = undefined;
  }

  protected override configure(
    { directory: _, join: __, ...parts }: ReplicaParts,
    incarnation: Incarnation,
  ): ReplicaParts {
    const { address, backup, handlers, id, listed, world } = this;
    const journal = parts.outcomes?.journal;
    const index = Math.min(this.edit?.upTo ?? 0, journal?.last ?? 0);
    this.#editedIndex = journal?.slots(index, index).some(Boolean) ? index : 0;
    const contact = async () => {
      const others = world.members.filter((host) => host !== this);
      return memberOf(others.find(({ up }) => up !== undefined) ?? others[0] ?? this);
    };
    parts.events?.on("notice", ({ kind, message }) => {
      if (handlers !== undefined && incarnation.alive) world.printed.push(message);
      // The state of a peer would hide that.
      const isDeleted = [...this.#kept].some(([digest, code]) => code === undefined && message.includes(digest));
      if (kind === "state-needed" && isDeleted && incarnation.alive) world.violate("kept bundles", message);
    });
    return {
      ...parts,
      bundles: this.#bundles,
      ...(handlers && { watchdog: handlers, stallTimeout: STALL_MS, skipValues: handlers.skipValues }),
      ...(listed === undefined && { join: { address, contact } }),
      restore: backup && (() => backup),
      core: world.core,
      members: listed ?? [{ id, address }],
      transport: new DiallingTransport(world, incarnation, address, parts.record, this.oracle),
    };
  }

  protected override isExpected(error: unknown): boolean {
    if (this.mayBeAhead && error instanceof StoreAheadError) {
      this.world.probe("stores ahead of their log refused");
      this.mayBeAhead = false;
      this.#file = { index: 0, items: [] };
      return true;
    }
    if (this.edit?.mayReplay === true && (error as Error).cause instanceof ChangedOutcomeError) {
      this.world.probe("edited replays stopped");
      return true;
    }
    const { cause } = error as Error;
    if (this.oracle.isSplit && (cause instanceof ChangedOutcomeError || cause instanceof StateNeededError)) {
      this.world.probe("split members stopped");
      return true;
    }
    // With `restore` and a list that has changed since, it derives another identity.
    const isRefusal = error instanceof LostDataError || error instanceof ForeignMajorityError;
    if (!this.isEmptied || !isRefusal) return super.isExpected(error);
    this.world.probe("emptied replicas refused");
    return true;
  }
}

export function memberOf({ address, id }: LedgerHost): Member {
  return { id, address };
}
