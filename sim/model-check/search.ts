/**
 * The parallel search: any number of workers take worlds from one agenda until it is empty.
 *
 * The order does not change the result, but it decides the running time. Worlds with less progress come first
 * (progress.ts). So when a world is expanded, all paths to it have been taken, and only uncovered worlds remain. With
 * `shortest`, one worker searches breadth first. Then the reported path is a shortest one, which takes many times as
 * long.
 */

import type { CoreModule } from "../../host/core/module.js";
import { Explorer } from "./explorer.js";
import type { CheckOptions } from "./options.js";
import { Agenda } from "./tables/agenda.js";
import { MemoryExhausted } from "./tables/shared-table.js";
import type { SharedTables } from "./tables/tables.js";
import { NO_PARENT, WorldTable } from "./tables/world-table.js";
import type { RuleBroken } from "./violation.js";

/** Words of the control buffer. */
export const Control = { STOP: 0, DEPTH: 1 } as const;

/** Why a search ended before it was complete. */
export const Stop = { NONE: 0, VIOLATION: 1, MEMORY: 2, TIME: 3, ERROR: 4 } as const;
export type Stop = (typeof Stop)[keyof typeof Stop];

/** The number of cluster states expanded between two reads of the clock, and between two reports of progress. */
const PORTION = 64;
const REPORT = 16_384;
/** How long a worker waits for others to find something, in ms. */
const WAIT = 1;

/** A broken rule and where: the world from which a change broke it, or that breaks it itself. */
export interface Finding {
  readonly world: number;
  readonly rule: string;
  readonly detail: string;
}

/** The result of one worker. */
export interface WorkerResult {
  readonly transitions: number;
  readonly finding: Finding | null;
}

export class SearchWorker {
  readonly #explorer: Explorer;
  readonly #worlds: WorldTable;
  readonly #agenda: Agenda;
  readonly #control: Int32Array;
  readonly #deadline: number;
  #finding: Finding | null = null;

  constructor(
    core: CoreModule,
    options: CheckOptions,
    tables: SharedTables,
    /** When the time is up, as Date.now() counts. */
    deadline: number,
    /** Whether to search for a shortest path to a broken rule. */
    readonly shortest: boolean,
    /** Called now and then with the number of worlds and the depth. */
    readonly onProgress: (states: number, depth: number) => void = () => undefined,
    /** Which worker this is, from 0 on. */
    readonly number = 0,
  ) {
    this.#explorer = new Explorer(core, options, tables, shortest);
    this.#worlds = new WorldTable(tables.worlds, options.nodes, this.#explorer.width, this.#explorer.sets);
    this.#agenda = new Agenda(tables.agenda);
    this.#control = new Int32Array(tables.control);
    this.#deadline = deadline;
  }

  /** Puts the first world in the table. Done once, before any worker runs. */
  begin(): void {
    const first = this.#explorer.initial();
    this.#explorer.close(first);
    const index = this.#worlds.add(this.#explorer.variants, this.#explorer.chooseNames(first), NO_PARENT);
    this.#agenda.put(index, 0);
  }

  /** Searches until everything is found or the search is stopped. */
  run(): WorkerResult {
    try {
      this.#search();
      if (this.#control[Control.STOP] === Stop.NONE) this.#explorer.audit(this.number);
    } catch (error) {
      this.#stop(error instanceof MemoryExhausted ? Stop.MEMORY : Stop.ERROR);
      if (!(error instanceof MemoryExhausted)) throw error;
    }
    return { transitions: this.#explorer.transitions, finding: this.#finding };
  }

  #search(): void {
    for (let looked = 0; !this.#agenda.isDone; ) {
      const index = this.#agenda.take();
      if (index < 0 || looked % PORTION === 0) {
        if (this.#isStopped()) return;
        // Other workers may still add worlds.
        if (index < 0) Atomics.wait(this.#control, Control.STOP, Stop.NONE, WAIT);
      }
      if (index < 0) continue;
      if (looked % REPORT === 0) this.onProgress(this.#worlds.count, this.#control[Control.DEPTH] as number);
      looked++;
      this.#expand(index);
      this.#agenda.done();
    }
  }

  #expand(index: number): void {
    if (this.#worlds.isCovered(index, this.shortest)) return;
    const start = index * this.#worlds.width;
    const world = this.#worlds.words.subarray(start, start + this.#worlds.width);
    const broken = this.#explorer.expand(world, (next) => this.#found(next, index));
    if (broken !== null) this.#report(index, broken[1]);
  }

  #found(next: Int32Array, parent: number): void {
    const count = this.#explorer.chooseNames(next);
    const { variants } = this.#explorer;
    const world = variants[0] as Int32Array;
    const index = this.#worlds.add(variants, count, parent);
    if (index < 0) return;
    const depth = this.#worlds.depth(index);
    if (depth > (this.#control[Control.DEPTH] as number)) Atomics.store(this.#control, Control.DEPTH, depth);
    this.#agenda.put(index, this.shortest ? depth : this.#explorer.progress(world));
    const broken = this.#explorer.check(world);
    if (broken !== null) this.#report(parent, broken);
  }

  #report(world: number, { detail, rule }: RuleBroken): void {
    this.#finding ??= { world, rule, detail };
    this.#stop(Stop.VIOLATION);
  }

  #stop(why: Stop): void {
    Atomics.compareExchange(this.#control, Control.STOP, Stop.NONE, why);
    Atomics.notify(this.#control, Control.STOP);
  }

  #isStopped(): boolean {
    if (Date.now() > this.#deadline) this.#stop(Stop.TIME);
    return Atomics.load(this.#control, Control.STOP) !== Stop.NONE;
  }
}
