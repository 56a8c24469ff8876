/**
 * The faults of a run, one by one: recorded as they are drawn, or injected again as recorded, perhaps without some of
 * them.
 *
 * A fault in a call, a message or a write is identified by its site, and by its number among the chances there: the 7th
 * sync of node 2, the 12th message from 1 to 3, the 2nd write that a certain power failure finds. A fault that chaos
 * injects is identified by its time. So each fault keeps its meaning when others are removed, as long as the run stays
 * the same up to there. It draws its details (which bytes, how long) again, see rng.ts.
 */

import { type HostFault, isChaos } from "./fault-kinds.js";
import type { Rng } from "./rng.js";

/** The place at which a fault can happen: a node, a link, or a power failure. */
export interface Site {
  /** The id of the node that the fault hits; 0 for none, or for all. */
  readonly node: number;
  /** The receiver, for a fault in a message from `node`. */
  readonly to?: number;
  /** The number of the power failure (see Injection.nth) that decides about unsynced data. */
  readonly outage?: number;
}

/** A fault that was injected. */
export interface Injection extends Site {
  readonly fault: HostFault;
  /** When the fault happened, in microseconds of virtual time. */
  readonly at: number;
  /** Which chance for its kind at its site the fault took, from 0 on. For chaos: its number among all, from 1 on. */
  readonly nth: number;
  /** How many numbers had been drawn from the fault's source of randomness before it. */
  readonly draw: number;
  /** A description of the fault's effect, for people. */
  readonly what?: string;
}

/** When faults stop: after this many events and this much time. */
export interface End {
  readonly steps: number;
  /** The virtual time at which faults stop, in microseconds. */
  readonly at: number;
}

/** The faults to inject instead of drawn ones. */
export interface Plan {
  readonly end: End;
  readonly injections: readonly Injection[];
}

export class Script {
  /** The injected faults, in order. */
  readonly taken: Injection[] = [];
  /** When faults stopped, or a rule was broken before that. */
  end: End = { steps: 0, at: 0 };
  readonly #planned = new Map<string, Injection>();
  readonly #chaos: readonly Injection[];
  #nextChaos = 0;
  #brought = 0;
  readonly #chances = new Map<string, number>();

  /** With a `plan`, its faults are injected. Without one, faults are drawn and recorded. */
  constructor(readonly plan?: Plan) {
    const all = plan?.injections ?? [];
    this.#chaos = all.filter(({ fault }) => isChaos(fault)).sort((a, b) => a.at - b.at || a.nth - b.nth);
    for (const one of all) if (!isChaos(one.fault)) this.#planned.set(`${keyOf(one.fault, one)} ${one.nth}`, one);
  }

  /** Whether a fault happens at this chance, planned or drawn. */
  decide(fault: HostFault, drawn: boolean, rng: Rng, site: Site, now: number): boolean {
    const key = keyOf(fault, site);
    const nth = this.#chances.get(key) ?? 0;
    this.#chances.set(key, nth + 1);
    if (this.plan === undefined) {
      if (drawn) this.taken.push({ fault, at: now, ...site, nth, draw: rng.drawn });
      return drawn;
    }
    const planned = this.#planned.get(`${key} ${nth}`);
    if (planned === undefined) return false;
    rng.moveTo(planned.draw);
    this.taken.push({ fault, at: now, ...site, nth, draw: planned.draw });
    return true;
  }

  /** Takes the next planned fault that comes at a certain time; undefined if there are no more. */
  takeChaos(): Injection | undefined {
    return this.#chaos[this.#nextChaos++];
  }

  /** Records a fault that is injected at a certain time, planned or not, and returns the record. */
  bring(fault: HostFault, node: number, rng: Rng, now: number, planned: Injection | undefined): Injection {
    if (planned !== undefined) rng.moveTo(planned.draw);
    const nth = planned?.nth ?? ++this.#brought;
    const noted = { fault, at: now, node, nth, draw: planned?.draw ?? rng.drawn };
    this.taken.push(noted);
    return noted;
  }

  /** Adds a description to the newest injected fault, if that is of this kind. */
  tell(fault: HostFault, what: string): void {
    const last = this.taken.at(-1);
    if (last?.fault === fault && last.what === undefined) this.taken[this.taken.length - 1] = { ...last, what };
  }
}

function keyOf(fault: HostFault, { node, outage = 0, to = 0 }: Site): string {
  return `${fault} ${node} ${to} ${outage}`;
}
