/** Runs a machine over the snapshot and log of a stopped replica, with the interpreter of a running one, in a store of its own. */

import { TimeSlicer } from "../../base/time-slicer.js";
import { ByteReader } from "../../machine/byte-stream.js";
import { callQuery, handlerOf, type Machine, type StateStore } from "../../machine/machine.js";
import type { SqliteDatabase } from "../../machine/sqlite/driver.js";
import { expectMigrations, readMigrations } from "../../machine/sqlite/schema/migration-list.js";
import type { DirectoryReader } from "../../member/directory/reader.js";
import { PROCESS_RUNTIME, secureRandom } from "../../member/runtime.js";
import { backupOfState } from "../copying/state-backup.js";
import { Batches, type QueuedEntry } from "../state/batches.js";
import type { BundleCode } from "../state/bundles.js";
import { drawRandomKey, NEWEST_CLUSTER_VERSION } from "../state/cluster-version.js";
import { type Entry, encodeActivation } from "../state/entry.js";
import { type AppliedCommand, Interpreter } from "../state/interpreter.js";
import { isSameOutcome, OutcomeJournal } from "../state/outcome-journal.js";
import { SkipRules } from "../state/skip-rules.js";
import { Skips } from "../state/skips.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import { versionOf } from "../state/versions.js";
import { limitStalls } from "./stall-limit.js";

const BATCH_ENTRIES = 256;

export interface ReplayOptions {
  readonly stored: DirectoryReader;
  readonly machine: Machine;
  /** The bundles that the directory keeps. They replay its log, before the given machine takes over. */
  readonly bundles?: BundleCode | undefined;
  /** The outcomes that the member has recorded. */
  readonly journal: OutcomeJournal;
  /** Makes an empty directory for a durable store. */
  directory(): Promise<string>;
  /** Called for each replayed command. `isSame` says whether its outcome is the recorded one, if there is one. */
  onCommand(command: AppliedCommand, isSame: boolean | undefined): void;
  /** Called with a line that names a handler which takes long. */
  onStall(line: string): void;
}

/** A journal of outcomes that notes a changed outcome, where a replica would stop. */
class ComparingJournal extends OutcomeJournal {
  isLastSame: boolean | undefined;

  constructor(private readonly recorded: OutcomeJournal) {
    super();
  }

  override record(entry: Entry, index: number, checksum: number): void {
    const recorded = this.recorded.find(entry, index);
    this.isLastSame = recorded === undefined ? undefined : isSameOutcome(recorded, checksum);
  }
}

export async function openScratchStore({ directory, machine, stored }: ReplayOptions): Promise<StateStore> {
  return machine.openStore({ id: stored.record.id, directory, slicer: new TimeSlicer(PROCESS_RUNTIME.nextTurn) });
}

export class Replay {
  /** The index at which the present version was activated; 0 if that lies before the replay. */
  activatedAt = 0;
  readonly #interpreter: Interpreter;
  readonly #batches: Batches;

  private constructor(
    private readonly options: ReplayOptions,
    readonly store: StateStore,
    stalls: StallMonitor,
    until: number,
  ) {
    const { machine, onCommand } = options;
    // The activation of `upgrade` may get the index of a later one that has failed.
    const failures = Object.entries(options.stored.record.failedActivations ?? {}).filter(
      ([at]) => Number(at) <= until,
    );
    const journal = new ComparingJournal(options.journal);
    const observer = { applied: (command: AppliedCommand) => onCommand(command, journal.isLastSame) };
    this.#interpreter = new Interpreter({
      machine,
      bundles: options.bundles,
      store,
      stalls,
      storedIndex: 0,
      observer,
      journal,
      failedActivations: () => Object.fromEntries(failures),
      skips: new Skips({ facts: options.stored.record }),
      rules: new SkipRules({ facts: options.stored.record }),
      isProven: () => options.stored.record.isProven === true,
      onActivated: (before, index) => {
        if (before.version !== this.version) this.activatedAt = index;
      },
      onChange: () => undefined,
    });
    this.#batches = new Batches(this.#interpreter, store, PROCESS_RUNTIME.now);
  }

  /**
   * Replays the log from one of its bases up to an index.
   * @param use gets the replay before its store is closed
   */
  static async run(
    options: ReplayOptions,
    base: number,
    until: number,
    use?: (replay: Replay) => Promise<void>,
  ): Promise<void> {
    const { machine } = options;
    const store = await openScratchStore(options);
    try {
      if (((await store.durability?.appliedIndex()) ?? 0) > 0) {
        throw new Error(
          `open() of machine "${machine.name}" has returned a store with data, which a replay would change: open it in the given directory`,
        );
      }
      await limitStalls(options.onStall, async (stalls) => {
        const replay = new Replay(options, store, stalls, until);
        await replay.#play(base, until);
        await use?.(replay);
      });
    } finally {
      await store.close?.();
    }
  }

  get bundle(): string | undefined {
    return this.#interpreter.versions.bundle;
  }

  /** The version that the log has activated; 0 before the first. */
  get version(): number {
    return this.#interpreter.versions.version;
  }

  /** Throws if a member with this state would refuse the machine's list of migrations. */
  expectMigrations(): void {
    const { migrations } = this.options.machine;
    const recorded = migrations && readMigrations(this.store.state as SqliteDatabase);
    expectMigrations(migrations, recorded ?? this.#interpreter.versions.machine.migrations);
  }

  /** Activates the machine's version as a leader would, which runs its migrations. */
  upgrade(): Promise<void> {
    const { index, versions } = this.#interpreter;
    // A leader raises it first, and it decides how a store runs migrations.
    versions.raise(NEWEST_CLUSTER_VERSION, drawRandomKey(secureRandom));
    const activation = versions.activationOf(versionOf(this.options.machine), true);
    return this.#apply([{ index: index + 1, bytes: encodeActivation(activation) }]);
  }

  async query(name: string, input: unknown): Promise<unknown> {
    const { machine } = this.#interpreter.versions;
    const { queries } = machine;
    if (handlerOf(queries, name) === undefined)
      throw new TypeError(`the machine has no query "${name}": there are ${Object.keys(queries).join(", ")}`);
    return this.#interpreter.versions.read({ kind: "query", name }, this.store.state, (state) =>
      callQuery(machine, name, state, input),
    );
  }

  /** The contents of a backup of the present state. */
  backup(): AsyncGenerator<Uint8Array> {
    const { machine, stored } = this.options;
    return backupOfState(stored.record.id, machine, this.#interpreter, this.store);
  }

  async #play(base: number, until: number): Promise<void> {
    const { stored } = this.options;
    const snapshot = stored.snapshots.find(({ index }) => index === base);
    if (snapshot !== undefined) {
      const reader = new ByteReader(stored.read(snapshot));
      await this.#interpreter.restore(await reader.value(), reader.rest());
    }
    const batch: QueuedEntry[] = [];
    for (const entry of stored.entries(base, until)) if (batch.push(entry) === BATCH_ENTRIES) await this.#apply(batch);
    await this.#apply(batch);
  }

  /** Applies all entries, and empties the list. */
  async #apply(entries: QueuedEntry[]): Promise<void> {
    while (entries.length > 0) entries.splice(0, await this.#batches.apply(entries));
  }
}
