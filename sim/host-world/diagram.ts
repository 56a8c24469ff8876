/**
 * A space-time diagram of a run of the host world, in text: a column for each node, time (ms) downwards, a line for
 * each fault that was injected and for what changed in an event: who is up, who campaigns, who leads. A lane is "|"
 * while its node follows, ":" while it campaigns, "#" while it leads, and empty while it is down. "*" marks the node
 * that a fault hits, "o" the receiver of a message that it hits. The commit index stands beside the lanes before each
 * fault:
 *
 *                     1      2      3
 *      1043.2         #17    |17    |16     committed
 *      1052.7         |      *      |       power: power fails after 7 calls of the disk
 */

import { type CoreModule, shippedCore } from "../../host/core/module.js";
import type { ChaosTarget } from "./kernel/chaos.js";
import type { Injection, Script } from "./kernel/script.js";
import type { World } from "./kernel/world.js";
import { replayHostTrace } from "./replay.js";
import type { HostCode } from "./settings.js";
import type { HostTrace } from "./trace.js";

/** The width of a node's column in the diagram, in characters. */
const COLUMN = 7;
const TIME = 12;
const MICROSECONDS = 1000;
const LANES = { FOLLOWER: "|", PRE_CANDIDATE: ":", CANDIDATE: ":", LEADER: "#" } as const;
const DOWN = " ";
const GONE = { role: undefined, term: 0, commit: 0 };
/** The most lines of a diagram. It says so if later ones were left out. */
const MAX_LINES = 20_000;

/** The state of a node that the diagram shows. */
interface Seen {
  readonly state: string;
  /** The node's role; undefined while it is down. */
  readonly role: keyof typeof LANES | undefined;
  readonly term: number;
  readonly commit: number;
}

/** Replays a trace, and draws it as a space-time diagram in lines of text. */
export async function drawHostTrace(
  trace: HostTrace,
  core: CoreModule = shippedCore(),
  options: HostCode = {},
): Promise<string[]> {
  const drawing = new Drawing();
  const onStep = (world: World, script: Script) => drawing.step(world, script);
  const { result } = await replayHostTrace(trace, core, { ...options, onStep });
  const { commits, detail, recovery, rule } = result;
  const recovered = recovery === null ? "" : `, recovered within ${recovery.toFixed(1)} election timeouts`;
  const end = rule === null ? `no rule broken, ${commits} entries committed${recovered}` : `broken: ${rule}: ${detail}`;
  return [...drawing.lines(), "", ...end.split("\n")];
}

class Drawing {
  readonly #lines: string[] = [];
  #seen: Seen[] = [];
  /** The commit indexes that were drawn last. */
  #committed: readonly number[] = [];
  #injections = 0;
  #time = 0;

  lines(): string[] {
    const ids = this.#seen.map((_, i) => `${i + 1}`.padEnd(COLUMN)).join("");
    const cut = this.#lines.length === MAX_LINES ? [`... only the first ${MAX_LINES} lines are drawn`] : [];
    return [`${"ms".padEnd(TIME)}${ids}`.trimEnd(), ...this.#lines, ...cut];
  }

  /** Draws what an event has changed in the world. */
  step({ hosts, queue }: World, { taken }: Script): void {
    this.#time = queue.now;
    const now = hosts.map(see);
    // The initial state is not a change.
    const before = this.#seen.length === 0 ? hosts.map(({ state }) => ({ state, ...GONE })) : this.#seen;
    this.#seen = before;
    if (taken.length > this.#injections) this.#commits();
    for (const injection of taken.slice(this.#injections)) {
      const lanes = this.#seen.map((seen, i) => markOf(injection, i + 1) ?? laneOf(seen));
      this.#line(lanes, describeInjection(injection));
    }
    this.#injections = taken.length;
    this.#seen = now;
    for (const [i, seen] of now.entries()) {
      const changes = changesOf(before[i], seen);
      if (changes !== "") this.#line(now.map(laneOf), `${i + 1} ${changes}`);
    }
  }

  #commits(): void {
    const committed = this.#seen.map(({ commit }) => commit);
    if (committed.every((commit, i) => commit === (this.#committed[i] ?? 0))) return;
    this.#committed = committed;
    this.#line(
      this.#seen.map((seen) => `${laneOf(seen)}${seen.role === undefined ? "" : seen.commit}`),
      "committed",
    );
  }

  #line(lanes: readonly string[], text: string): void {
    if (this.#lines.length >= MAX_LINES) return;
    const time = (this.#time / MICROSECONDS).toFixed(1);
    this.#lines.push(`${time.padEnd(TIME)}${lanes.map((lane) => lane.padEnd(COLUMN)).join("")}${text}`.trimEnd());
  }
}

function see({ state, up }: ChaosTarget): Seen {
  if (up === undefined) return { state, ...GONE };
  const { commit, role, term } = up.node.status;
  return { state, role, term, commit };
}

function changesOf(before: Seen | undefined, now: Seen): string {
  const changes: string[] = [];
  if (before === undefined) changes.push("is there");
  if (before !== undefined && now.state !== before.state) changes.push(`is ${now.state}`);
  if (now.role === undefined) return [...changes, ...(before?.role === undefined ? [] : ["is down"])].join(", ");
  if (before?.role === undefined) changes.push("is up");
  if (now.role !== before?.role) changes.push(`becomes ${now.role}`);
  if (now.term !== before?.term) changes.push(`has term ${now.term}`);
  return changes.join(", ");
}

function laneOf({ role }: Seen): string {
  return role === undefined ? DOWN : LANES[role];
}

/** The mark in a node's lane that shows that a fault happens to it. */
function markOf({ node, to }: Injection, id: number): string | undefined {
  if (node === id || node === 0) return "*";
  return to === id ? "o" : undefined;
}

/** A fault in words. */
function describeInjection({ fault, what }: Injection): string {
  return what === undefined ? fault : `${fault}: ${what}`;
}
