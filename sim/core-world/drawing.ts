/**
 * A space-time diagram of a run as text: one column per node, one line per step, time downwards. The consequences of
 * a step are below it: the leader, commits, messages. A lane is "|" while its node follows, ":" while it campaigns, "#"
 * while it leads, and empty while it is down. Messages are drawn where they arrive:
 *
 *           1      2      3
 *    4      #------>o      |    1 -> 2 APPEND t1 prev=0/0 entries=1:1(NOOP) commit=0 round=1
 */

import { Role, RoleName, StatusCodeName } from "../../host/core/abi.js";
import { describeMessage, describeRound } from "../base/messages.js";
import { DAMAGE_NAMES } from "./faults/damage.js";
import type { Envelope } from "./network.js";
import type { SimNode } from "./sim-node.js";
import type { Step } from "./step.js";
import { describeStep } from "./step-words.js";
import type { World } from "./world.js";

/** The width of a column, and of a step's number, in characters. */
const COLUMN = 7;
const LANES: Readonly<Record<number, string>> = {
  [Role.FOLLOWER]: "|",
  [Role.PRE_CANDIDATE]: ":",
  [Role.CANDIDATE]: ":",
  [Role.LEADER]: "#",
};
const DOWN = " ";
/** The words for a message that is not delivered normally. */
const WORDS = { DROP: "drop", DUPLICATE: "duplicate", HOLD_UP: "hold up", LET_GO: "let go" } as const;

/** The state of a node that the diagram shows. */
interface Seen {
  readonly isUp: boolean;
  readonly role: number;
  readonly term: number;
  readonly commit: number;
  readonly failure: number;
}

/** A line before its layout. Only steps have a number, and their `text` is the message that they concern, if any. */
interface Row {
  readonly nodes: readonly Seen[];
  readonly text: string;
  readonly step?: Step;
  readonly number?: number;
}

/** The part of a run that a diagram shows. By default, it shows all that is recorded. */
export interface DiagramPart {
  /** The number of the first step, as in the diagram's left column. */
  readonly from?: number | undefined;
  /** The number of the last step. */
  readonly to?: number | undefined;
  /** At most so many lines, from the end of that range. */
  readonly last?: number | undefined;
}

/** Records a run. Most scenarios are never drawn, so the layout waits until `lines` is called. */
export class Drawing {
  readonly #rows: Row[] = [];
  #world: World | null = null;
  #steps = 0;
  /** The number of rows that were removed from the start. */
  #dropped = 0;
  /** The state of each node as last drawn. Rows share this array, so it is replaced and never changed. */
  #seen: readonly Seen[] = [];
  /** The effects of the latest step that have no row yet. */
  #effects: string[] = [];
  /** The line of the message that each envelope was last sent with. Envelopes are reused, so this stays small. */
  readonly #messages = new Map<Envelope, string>();

  /**
   * @param mergesTime whether successive steps that move all clocks share one line
   * @param maxRows the number of latest rows that can be drawn
   */
  constructor(
    readonly mergesTime = false,
    readonly maxRows = Number.POSITIVE_INFINITY,
  ) {}

  begin(world: World): void {
    this.#world = world;
    this.#seen = world.nodes.map(see);
    const onSend = (envelope: Envelope, isLost: boolean) => {
      const message = describeMessage(envelope.bytes);
      this.#messages.set(envelope, message);
      this.#effects.push((isLost ? "  lost: " : "  sent: ") + message + describeRound(envelope.bytes));
    };
    for (const envelope of world.network.inFlight()) onSend(envelope, false);
    world.network.onSend = onSend;
  }

  /** The line of a message in flight. */
  describe(envelope: Envelope): string {
    return this.#messages.get(envelope) ?? describeMessage(envelope.bytes);
  }

  /** Adds a step that is about to be taken. */
  step(step: Step): void {
    this.#consequences();
    if (this.#rows.length >= 2 * this.maxRows) this.#dropOldRows();
    const last = this.#rows.at(-1)?.step;
    const merges = this.mergesTime && movesAllClocks(step) && movesAllClocks(last);
    if (merges) this.#rows.pop();
    const text = "nth" in step ? this.#messageOf(step) : "";
    const drawn = merges ? { do: step.do, node: 0, ms: last.ms + step.ms } : step;
    this.#rows.push({ nodes: this.#seen, text, step: drawn, number: ++this.#steps });
  }

  /** Adds an indented line below the latest step. */
  effect(text: string): void {
    this.#effects.push(`  ${text}`);
  }

  /** Adds a line for an event that is not a step of the world. */
  note(text: string): void {
    this.#effects.push(text);
  }

  /** The diagram so far, or a part of it. A line stands in for the rows that are missing at either end. */
  lines({ from = 0, last = Number.POSITIVE_INFINITY, to = Number.POSITIVE_INFINITY }: DiagramPart = {}): string[] {
    this.#consequences();
    this.#dropOldRows();
    const rows = this.#rows;
    const firstAfter = (step: number) => {
      const at = rows.findIndex(({ number = 0 }) => number > step);
      return at < 0 ? rows.length : at;
    };
    const end = firstAfter(to);
    const start = Math.min(end, Math.max(from > 1 ? firstAfter(from - 1) : 0, end - last));
    const missing = (count: number, why: string) =>
      count > 0 ? [`... ${count} ${count > 1 ? "lines" : "line"} ${why}`] : [];
    return [
      layOut(["", ...this.#seen.map((_, i) => `${i + 1}`)], ""),
      ...missing(this.#dropped, `dropped: only the last ${this.maxRows} are kept`),
      ...missing(start, "not shown"),
      ...rows.slice(start, end).map(drawRow),
      ...missing(rows.length - end, "not shown"),
    ];
  }

  #dropOldRows(): void {
    this.#dropped += this.#rows.splice(0, Math.max(0, this.#rows.length - this.maxRows)).length;
  }

  /** Adds rows for the changes of the nodes' states since the last call. */
  #consequences(): void {
    const { nodes } = this.#open();
    const before = this.#seen;
    for (const node of nodes) {
      const changes = changesOf(before[node.id - 1] as Seen, node);
      if (changes === "") continue;
      this.#seen = nodes.map(see);
      this.#rows.push({ nodes: this.#seen, text: `  ${node.id} ${changes}` });
    }
    for (const text of this.#effects) this.#rows.push({ nodes: this.#seen, text });
    this.#effects = [];
  }

  #messageOf({ from, nth, to }: { from: number; nth: number; to: number }): string {
    const { network } = this.#open();
    const matches = (one: Envelope) => one.nth === nth && one.from === from && one.to === to;
    const envelope = network.link(from, to).messages.find(matches) ?? network.heldUp.find(matches);
    return envelope === undefined ? `${from} -> ${to}` : this.describe(envelope) + describeRound(envelope.bytes);
  }

  #open(): World {
    if (this.#world === null) throw new Error("the drawing has no world yet");
    return this.#world;
  }
}

function movesAllClocks(step: Step | undefined): step is Step & { do: "ADVANCE"; node: 0 } {
  return step?.do === "ADVANCE" && step.node === 0;
}

function drawRow({ nodes, number, step, text }: Row): string {
  const lanes = nodes.map(({ isUp, role }) => (isUp ? (LANES[role] ?? "?") : DOWN));
  if (step === undefined) return layOut(["", ...lanes], text);
  const line = (cells: readonly string[], words: string) => layOut([`${number}`, ...cells], words);
  if (!("nth" in step)) return line(mark(lanes, step), describeStep(step));
  if (step.do === "CORRUPT") return line(lanes, `deliver ${text} with ${DAMAGE_NAMES[step.way] ?? "damage"}`);
  if (step.do !== "DELIVER") return line(lanes, `${WORDS[step.do]} ${text}`);
  if (lanes[step.to - 1] === DOWN) return line(lanes, `lost, because ${step.to} is down: ${text}`);
  return line(arrow(lanes, step.from, step.to), text);
}

function layOut(cells: readonly string[], text: string): string {
  return `${cells.map((cell) => cell.padEnd(COLUMN)).join("")}${text}`.trimEnd();
}

function see(node: SimNode): Seen {
  if (!node.isUp) return { isUp: false, role: 0, term: 0, commit: 0, failure: 0 };
  const { commit, failure, role, term } = node.core.state;
  return { isUp: true, role, term, commit, failure };
}

function changesOf(before: Seen, node: SimNode): string {
  if (!node.isUp) return before.isUp ? "is down" : "";
  const { commit, failure, role, term } = node.core.state;
  let changes = before.isUp ? "" : ", is up";
  if (role !== before.role) changes += `, becomes ${RoleName[role] ?? role}`;
  if (term !== before.term) changes += `, has term ${term}`;
  if (commit !== before.commit) changes += `, commits up to ${commit}`;
  if (failure !== before.failure) changes += `, is stopped by ${StatusCodeName[failure] ?? failure}`;
  return changes.slice(", ".length);
}

/** The lanes with an arrow from one node to another. */
function arrow(lanes: readonly string[], from: number, to: number): string[] {
  const left = Math.min(from, to) - 1;
  const right = Math.max(from, to) - 1;
  return lanes.map((lane, i) => {
    if (i < left || i > right) return lane;
    if (i === right) return from < to ? "o" : lane;
    const line = "-".repeat(COLUMN - 2);
    if (i === left) return from < to ? `${lane}${line}${right === i + 1 ? ">" : "-"}` : `o<${line}`;
    return i === right - 1 && from < to ? `-${line}>` : `--${line}`;
  });
}

/** The lanes, with a mark at the node of a step. */
function mark(lanes: readonly string[], step: Step): readonly string[] {
  if (!("node" in step)) return lanes;
  return lanes.map((lane, i) => (i === step.node - 1 || step.node === 0 ? "*" : lane));
}
