/** A machine's store without a replica around it, for solo runs and for the model of a cluster run. */

import { readdirSync } from "node:fs";
import { TimeSlicer } from "../../host/base/time-slicer.js";
import type { Machine, MaybePromise, StateStore, TransactionKind } from "../../host/machine/machine.js";
import { type SqliteDatabase, selectNumber } from "../../host/machine/sqlite/driver.js";
import { FILE } from "../../host/machine/sqlite/store.js";
import { isSqliteError } from "../../host/machine/store-errors.js";
import { MachineDirectory } from "../host-world/replicas/machine-directory.js";
import { andThen, settle } from "./maybe-async.js";

const ATTACHED_DATABASES = "SELECT count(*) FROM pragma_database_list WHERE seq > 1";
const SQLITE_FILES = ["", "-wal", "-shm"].map((suffix) => FILE + suffix);

export class LoneStore {
  directory = new MachineDirectory();
  isDurable = false;
  isSqlite = false;
  #store: StateStore | undefined;

  /** With `isTransient`, SQLite keeps its database in memory. The store then opens only once, and has no snapshots. */
  constructor(
    private readonly id: number,
    readonly isTransient = false,
  ) {}

  get state(): unknown {
    return this.#store?.state;
  }

  /** Opens the store, or reopens it from its files. */
  async open(machine: Machine): Promise<StateStore> {
    await this.#close();
    // With a clock that stands still, there is always time.
    const slicer = new TimeSlicer(setImmediate, () => 0);
    const { id, isTransient } = this;
    this.#store = await machine.openStore({ id, directory: async () => this.directory.open(), slicer, isTransient });
    this.isDurable = this.#store.durability !== undefined;
    this.isSqlite = this.#store.durability?.isolation !== undefined;
    // No power fails here, so nothing needs to wait for the disk.
    if (this.isSqlite) (this.state as SqliteDatabase).exec("PRAGMA synchronous = OFF");
    return this.#store;
  }

  /** Whether the machine of this open store also works without a file. It may use the path itself, or derive other paths from it. */
  async canBeTransient(machine: Machine): Promise<boolean> {
    if (!this.isSqlite || selectNumber(this.state as SqliteDatabase, ATTACHED_DATABASES) > 0) return false;
    if (readdirSync(this.directory.open()).some((name) => !SQLITE_FILES.includes(name))) return false;
    const trial = new LoneStore(this.id, true);
    try {
      await trial.open(machine);
      return true;
    } catch {
      return false;
    } finally {
      await trial.discard();
    }
  }

  /**
   * Runs a command.
   * @returns the error of a commit that the store has refused, which is then the command's outcome
   */
  change(index: number, apply: () => MaybePromise<void>): MaybePromise<{ readonly error: unknown } | undefined> {
    const durability = this.#store?.durability;
    if (durability === undefined) return andThen(apply(), () => undefined);
    return settle(
      () => durability.transaction(index, apply),
      (commit) => {
        if ("result" in commit) return undefined;
        const { error } = commit;
        if (durability.isolation === undefined || !isSqliteError(error) || durability.isFatal(error)) throw error;
        return andThen(
          durability.transaction(index, () => undefined),
          () => commit,
        );
      },
    );
  }

  /** Undoes a command of an atomic machine, after it has thrown. */
  undoCommand(): void {
    this.#store?.durability?.isolation?.undoCommand();
  }

  /** Runs a query. */
  read(query: () => MaybePromise<void>): unknown {
    const isolation = this.#store?.durability?.isolation;
    return isolation === undefined ? query() : isolation.read(query);
  }

  /** Runs a machine's `initial`, through `make`. */
  fill(index: number, { needsSteps }: Machine, make: (state: unknown) => unknown): unknown {
    return this.replace(index, make, needsSteps?.(0) ? "bootstrap" : "command");
  }

  /** Runs `initial` or `migrate`, which may return another state. */
  replace(index: number, make: (state: unknown) => unknown, kind?: TransactionKind): unknown {
    const store = this.#store as StateStore;
    const keep = (state: unknown) => {
      store.state = state ?? store.state;
    };
    const apply = () => andThen(make(store.state), keep);
    return store.durability === undefined ? apply() : store.durability.transaction(index, apply, kind);
  }

  async snapshot(): Promise<Uint8Array[]> {
    const pieces: Uint8Array[] = [];
    for await (const piece of (this.#store as StateStore).snapshot(() => undefined)) pieces.push(new Uint8Array(piece));
    return pieces;
  }

  /** Restores a snapshot of the store in a new directory. */
  async moveBySnapshot(machine: Machine): Promise<StateStore> {
    const pieces = await this.snapshot();
    await this.discard();
    const store = await this.open(machine);
    async function* stream() {
      yield* pieces;
    }
    await store.restore(stream());
    return store;
  }

  isFatal(error: unknown): boolean {
    return this.#store?.durability?.isFatal(error) === true;
  }

  /** Closes the store, and removes its files. */
  async discard(): Promise<void> {
    try {
      await this.#close();
    } finally {
      this.directory.remove();
      this.directory = new MachineDirectory();
    }
  }

  async #close(): Promise<void> {
    const store = this.#store;
    this.#store = undefined;
    await store?.close?.();
  }
}
