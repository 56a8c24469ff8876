/** The API between the page and the worker that runs the world. */

import type { CoreModule } from "../../host/core/module.js";
import { toBytes, toText } from "../base/bytes.js";
import { WasmCore } from "../engines/wasm-core.js";
import { formatTrace, parseTrace } from "../trace/trace.js";
import type { Action } from "./actions.js";
import { type Divergence, divergenceOf } from "./divergence.js";
import { Moment } from "./history.js";
import type { Preset } from "./scenario/preset.js";
import { parseScenario } from "./scenario/scenario.js";
import { type Overview, overviewOf } from "./scene/overview.js";
import type { Scene } from "./scene/scene.js";
import { sceneOf } from "./scene/scene-maker.js";
import type { Seed } from "./seed.js";
import { Session } from "./session.js";
import type { Outline } from "./situations/director.js";
import { situationNamed } from "./situations/situations.js";
import { describeMoment } from "./text/step-text.js";
import type { Explanation, Topic } from "./why/explanation.js";
import { explain } from "./why/why.js";

/** A point in a branch. */
export interface Cursor {
  readonly branch: number;
  readonly tick: number;
  /** The position, if there are several at this tick. By default, the last of them. */
  readonly position?: number | undefined;
}

export interface Look extends Cursor {
  /** Whether time goes on where the branch ends. */
  readonly runs: boolean;
  /** The number of entries that each log shows. */
  readonly entries: number;
  readonly lastIndex?: number | undefined;
  /** The node whose state is shown, too. */
  readonly stateOf?: number | undefined;
}

export interface BranchView {
  readonly id: number;
  readonly name: string;
  readonly from: { readonly branch: number; readonly position: number } | null;
  readonly length: number;
  readonly outline: Outline | undefined;
}

/** An event in words. */
export interface Told {
  readonly position: number;
  readonly tick: number;
  readonly text: string;
}

export class Api {
  readonly #session: Session;

  constructor(readonly module: CoreModule) {
    this.#session = new Session(new WasmCore(module));
  }

  begin(preset: Preset): void {
    this.#session.begin(preset);
  }

  /** Runs the cluster until a node leads, and returns that point. */
  lead(): Cursor {
    this.#session.lead();
    const { history } = this.#session.entry(0).branch;
    return { branch: 0, position: history.length, tick: history.moment(history.length, Moment.TICK) };
  }

  /** Opens a trace. Returns a warning about it, if there is one. */
  open(text: string, name: string): string | null {
    const trace = parseTrace(text, name);
    this.#session.open(trace);
    if (trace.core === this.module.sha256) return null;
    return `This trace was made with the core ${trace.core.slice(0, 12)}: here it may go differently.`;
  }

  /** Opens the run of a seed. */
  simulate(seed: Seed): void {
    this.#session.simulate(seed);
  }

  /** Opens a situation of the guide to Raft. */
  situation(name: string): void {
    this.#session.play(situationNamed(name));
  }

  /** Replays a packed scenario. Returns a warning about it, if there is one. */
  async tell(packed: string): Promise<string | null> {
    const scenario = parseScenario(await unpack(packed));
    this.#session.tell(scenario);
    if (this.digest(0) === scenario.digest) return null;
    const why = this.module.sha256.startsWith(scenario.core)
      ? "another version of this page"
      : `the core ${scenario.core}`;
    return `This story was made with ${why}: here it goes differently.`;
  }

  /** A branch up to its end, packed for a link: its scenario, or all of its steps. */
  async pack(id: number): Promise<{ readonly kind: "story" | "run"; readonly packed: string }> {
    const scenario = this.#session.scenarioOf(id);
    if (scenario !== null) return { kind: "story", packed: await pack(JSON.stringify(scenario)) };
    return { kind: "run", packed: await pack(this.save(id)) };
  }

  async openPacked(packed: string): Promise<string | null> {
    return this.open(await unpack(packed), "the link");
  }

  /** A branch as a trace, which the simulator's command reads. */
  save(id: number): string {
    const { branch } = this.#session.entry(id);
    const { steps, violation } = branch.history;
    const rule = violation?.rule ?? null;
    const { settings } = branch;
    return formatTrace({ settings, core: this.module.sha256, exact: true, digest: this.digest(id), rule, steps });
  }

  /** Where two branches diverge: their last common position, and the next event in each. */
  compare(one: number, other: number): Divergence {
    return divergenceOf(this.#session.entry(one).branch.history, this.#session.entry(other).branch.history);
  }

  look({ branch: id, entries, lastIndex, position, runs, stateOf, tick }: Look): Scene {
    const { branch } = this.#session.entry(id);
    const { history } = branch;
    if (runs && tick > history.moment(history.length, Moment.TICK)) this.#session.run(id, tick);
    const at = position ?? history.positionAt(tick);
    const shown = branch.isOver ? Math.min(tick, history.moment(history.length, Moment.TICK)) : tick;
    const from = Math.max(shown, history.moment(at, Moment.TICK));
    return sceneOf(branch, { run: this.#session.runs, position: at, tick: from, entries, lastIndex, stateOf });
  }

  /** Moves one event ahead or back, and returns that point. The passing of time is no event. */
  step({ branch: id, position = 0 }: Cursor, by: 1 | -1): Cursor {
    const { history } = this.#session.entry(id).branch;
    const here = history.told.find(position);
    if (by > 0 && here + 1 >= history.told.length) this.#session.step(id);
    const isBetween = here >= 0 && history.told.at(here, 0) < position;
    const next = here + (by < 0 && isBetween ? 0 : by);
    const to = next < 0 ? 0 : history.told.at(Math.min(next, history.told.length - 1), 0);
    return { branch: id, position: to, tick: history.moment(to, Moment.TICK) };
  }

  /**
   * Takes an action, in a new branch unless `point` is the end of one. Returns the point after it, or null if it does
   * not apply there.
   */
  act(cursor: Cursor, action: Action): Cursor | null {
    const { position, tick } = this.#catchUp(cursor);
    const target = this.#session.act(cursor.branch, position, tick, action);
    if (target === null) return null;
    const { history } = this.#session.entry(target).branch;
    return { branch: target, position: history.length, tick: history.moment(history.length, Moment.TICK) };
  }

  /**
   * At the end of a branch, first runs all events that are due by the time shown. If they are too many, the action
   * comes earlier: time must not jump over heartbeats.
   */
  #catchUp({ branch: id, position, tick }: Cursor): { readonly position: number; readonly tick: number } {
    const { history } = this.#session.entry(id).branch;
    if (position !== undefined && position < history.length) return { position, tick };
    const end = () => history.moment(history.length, Moment.TICK);
    const isReached = tick <= end() || this.#session.run(id, tick);
    return { position: history.length, tick: isReached ? tick : end() };
  }

  overview(id: number, since: number): Overview {
    return overviewOf(this.#session.entry(id).branch.history, since);
  }

  branches(): BranchView[] {
    return this.#session.branches.map(({ from, branch, name, outline }, id) => ({
      id,
      name,
      from,
      outline,
      length: branch.history.length,
    }));
  }

  /** Describes `count` of a branch's noteworthy events, from number `first` on, counted from 0. */
  news(id: number, first: number, count: number): Told[] {
    const { history } = this.#session.entry(id).branch;
    const last = Math.min(history.news.length, first + count);
    return Array.from({ length: Math.max(0, last - first) }, (_, i) => {
      const position = history.news.at(first + i, 0);
      return { position, tick: history.moment(position, Moment.TICK), text: describeMoment(history, position) };
    });
  }

  /** Explains a node's role at a position, or why it regards an entry as committed. */
  why(id: number, position: number, node: number, topic: Topic): Explanation {
    return explain(this.#session.entry(id).branch, position, node, topic);
  }

  digest(id: number): string {
    return this.#session.entry(id).branch.world.digest.hex();
  }
}

async function through(bytes: Uint8Array, stream: CompressionStream | DecompressionStream): Promise<Uint8Array> {
  const piped = new Blob([bytes as Uint8Array<ArrayBuffer>]).stream().pipeThrough(stream);
  return new Uint8Array(await new Response(piped).arrayBuffer());
}

/** Compresses text for a link, into characters that need no escape there. */
async function pack(text: string): Promise<string> {
  const packed = await through(new TextEncoder().encode(text), new CompressionStream("deflate-raw"));
  return toText(packed).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** @throws {Error} if the argument was not made by `pack` */
async function unpack(packed: string): Promise<string> {
  try {
    const bytes = toBytes(packed.replaceAll("-", "+").replaceAll("_", "/"));
    return new TextDecoder().decode(await through(bytes, new DecompressionStream("deflate-raw")));
  } catch {
    throw new Error("the link is damaged: perhaps it was cut short when it was copied");
  }
}
