/**
 * The steps of a script, whether time stands still or runs. A script says what is done to a cluster and what must be
 * the result. Which message arrives first, and which timer fires, is up to the world.
 *
 * `ClusterDriver` is what scripts see. `Driver` contains what both modes share: it only observes, sends requests, and
 * lets the world continue a little. It never measures time: each mode has its own limit for a wait.
 */

import { MemberRole } from "../../../host/core/abi.js";
import type { MemberInfo } from "../../../host/core/configuration.js";
import { withLearners } from "../../../host/node/membership/change-plan.js";

/** A node as a script sees it. If the node is down, only `id` and `isUp` have a meaning. */
export interface NodeView {
  readonly id: number;
  readonly isUp: boolean;
  readonly leads: boolean;
  readonly term: number;
  /** The leader that it follows; 0 if there is none. */
  readonly leader: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: number;
  /** Index of its newest snapshot; 0 without one. */
  readonly snapshot: number;
  /** The commands in its state machine, in order. */
  readonly commands: readonly string[];
  /** The configuration in force. */
  readonly members: readonly MemberInfo[];
  readonly isJoint: boolean;
  /** Whether the configuration in force is still uncommitted. */
  readonly isChanging: boolean;
  /** Whether no timer runs. */
  readonly isQuiescent: boolean;
}

/** The node that received a request, and its term then. */
interface Asked {
  readonly node: number;
  readonly term: number;
}

/**
 * A command that was offered to a node. "refused": it is in no log; `why` is the name of a status code. "lost":
 * another entry is at its index. "unknown": the outcome cannot be found out.
 */
export interface Offer extends Asked {
  readonly state: "waiting" | "committed" | "refused" | "lost" | "unknown";
  readonly why: string;
  /** What the state machine answered. */
  readonly response: string;
}

/** A read, a change of members or a transfer that was requested. */
export interface Request extends Asked {
  readonly state: "waiting" | "done" | "refused";
  /** The name of a status code. */
  readonly why: string;
  /** For a read: the commands that it saw. */
  readonly seen: readonly string[];
}

export type ReadKind = "index" | "lease";

export interface ClusterDriver {
  /** All nodes, members or not. */
  readonly ids: readonly number[];
  node(id: number): NodeView;
  /** The first of the nodes other than this one. */
  otherThan(id: number): number;

  // What happens.

  /** Cuts nodes off from all others; they stay connected to each other. */
  isolate(...ids: readonly number[]): void;
  /** Cuts the links from one node to others, in this direction only. */
  mute(from: number, ...to: readonly number[]): void;
  /** Every link works again, and loses nothing. */
  heal(): void;
  /** Every link loses about one message in this many. */
  loseOneIn(messages: number): void;
  crash(...ids: readonly number[]): Promise<void>;
  restart(...ids: readonly number[]): Promise<void>;

  // Requests that do not wait for their outcome.

  offer(id: number, command: string | Uint8Array): Offer;
  /** Requests a linearizable read. */
  ask(id: number, kind?: ReadKind): Request;
  /** Requests a change to other members, in one step or through a joint configuration. */
  reconfigure(id: number, members: readonly MemberInfo[]): Request;
  /** Asks a leader to transfer its leadership, to the best member if `target` is 0. */
  transfer(id: number, target?: number): Request;

  // Steps that wait for a result.

  /** Lets the world continue until a condition is met. */
  until(what: string, holds: () => boolean): Promise<void>;
  /** Repeats a request to the current leader until a condition is met. */
  insist(what: string, ask: (leader: number) => Request, holds: (leader: number) => boolean): Promise<void>;
  /** Why the current leader refuses a request. If it only has to wait, the request is repeated. */
  rejection(ask: (leader: number) => Request): Promise<string>;
  /** The outcome of an offer; "unknown" once there is a later leader that the node may never hear of. */
  outcome(offer: Offer): Promise<Offer["state"]>;
  /** Lets this many election timeouts pass. */
  pass(timeouts: number): Promise<void>;
  /** Waits for a leader among the given nodes, or among all that are not isolated. */
  leader(...among: readonly number[]): Promise<number>;
  /** Commits commands one after the other, through the current leader. */
  commit(...commands: readonly string[]): Promise<void>;
  /** Reads at a node, by default the leader, until it answers. Returns the commands that the read saw. */
  read(id?: number, kind?: ReadKind): Promise<readonly string[]>;
  /**
   * Waits until these nodes have applied and committed the same entries. By default, all nodes that are up and not
   * isolated.
   */
  agree(...ids: readonly number[]): Promise<void>;
  /** Waits until the members are these, and that is committed. */
  become(...members: readonly (number | MemberInfo)[]): Promise<void>;
  /** Transfers the leadership to a node. */
  handOver(target: number): Promise<void>;
  /** Lets a node take a snapshot of what it has applied. */
  snapshot(id: number): Promise<void>;
}

/** What is visible of a node that is down. */
export function downView(id: number): NodeView {
  const none = { term: 0, leader: 0, commit: 0, applied: 0, last: 0, snapshot: 0, commands: [], members: [] };
  return { id, isUp: false, leads: false, isJoint: false, isChanging: false, isQuiescent: false, ...none };
}

/** A request that its mode settles. */
export type Settled<T> = { -readonly [Field in keyof T]: T[Field] };

export function newOffer(node: number, term: number): Settled<Offer> {
  return { node, term, state: "waiting", why: "", response: "" };
}
export function newRequest(node: number, term: number): Settled<Request> {
  return { node, term, state: "waiting", why: "", seen: [] };
}

const REFUSED: Request = { ...newRequest(0, 0), state: "refused" };
/** The temporary errors of a leader. */
const PASSING: readonly string[] = ["NOT_READY", "CHANGE_PENDING", "TRANSFERRING"];

/** The base of both drivers. */
export abstract class Driver implements ClusterDriver {
  /** Cut off from the others by `isolate`. */
  readonly #isolated = new Set<number>();

  abstract readonly ids: readonly number[];
  abstract node(id: number): NodeView;
  abstract mute(from: number, ...to: readonly number[]): void;
  abstract loseOneIn(messages: number): void;
  abstract offer(id: number, command: string | Uint8Array): Offer;
  abstract ask(id: number, kind?: ReadKind): Request;
  abstract reconfigure(id: number, members: readonly MemberInfo[]): Request;
  abstract transfer(id: number, target?: number): Request;
  abstract pass(timeouts: number): Promise<void>;

  protected abstract crashOne(id: number): Promise<void>;
  protected abstract restartOne(id: number): Promise<void>;
  protected abstract healLinks(): void;
  protected abstract takeSnapshot(id: number): Promise<boolean>;
  /** Lets the world continue a little. */
  protected abstract step(): Promise<void>;
  /** Whether a wait of so many steps, since a moment returned by `mark`, has lasted too long. */
  protected abstract isTooLong(steps: number, mark: number): boolean;
  protected abstract mark(): number;

  otherThan(id: number): number {
    const other = this.ids.find((one) => one !== id);
    if (other === undefined) throw new RangeError(`there is no node besides ${id}`);
    return other;
  }

  async crash(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.crashOne(id)));
  }

  async restart(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.restartOne(id)));
  }

  isolate(...ids: readonly number[]): void {
    for (const id of ids) {
      this.#isolated.add(id);
      const others = this.ids.filter((other) => !ids.includes(other));
      this.mute(id, ...others);
      for (const other of others) this.mute(other, id);
    }
  }

  heal(): void {
    this.#isolated.clear();
    this.healLinks();
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    const mark = this.mark();
    for (let steps = 0; !holds(); steps++) {
      if (this.isTooLong(steps, mark)) throw new Error(`it does not come: ${what}\n${this.#describe()}`);
      await this.step();
    }
  }

  async leader(...among: readonly number[]): Promise<number> {
    let found = 0;
    await this.until(`a leader among ${among.length === 0 ? "those that are connected" : among}`, () => {
      found = this.#leaderAmong(among.length === 0 ? this.#connected() : among);
      return found !== 0;
    });
    return found;
  }

  async commit(...commands: readonly string[]): Promise<void> {
    for (const command of commands) await this.#commitOne(command);
  }

  async read(id?: number, kind: ReadKind = "index"): Promise<readonly string[]> {
    for (;;) {
      const request = this.ask(id ?? (await this.leader()), kind);
      await this.#settled(`a read by ${kind} of node ${id ?? "that leads"}`, request);
      if (request.state === "done") return request.seen;
      await this.step();
    }
  }

  async agree(...ids: readonly number[]): Promise<void> {
    const nodes = ids.length === 0 ? this.#connected() : ids;
    await this.until(`nodes ${nodes} agree`, () => {
      const [first, ...others] = nodes.map((id) => this.node(id)).filter(({ isUp }) => isUp);
      if (first === undefined) return true;
      const isDone = ({ applied, commit, last }: NodeView) => applied === last && commit === last;
      return isDone(first) && others.every((node) => isDone(node) && node.applied === first.applied);
    });
  }

  async insist(what: string, ask: (leader: number) => Request, holds: (leader: number) => boolean): Promise<void> {
    const mark = this.mark();
    for (let steps = 0; ; steps++) {
      const leader = await this.leader();
      if (holds(leader)) return;
      if (this.isTooLong(steps, mark)) throw new Error(`it does not come: ${what}\n${this.#describe()}`);
      await this.#settled(what, ask(leader));
      await this.step();
    }
  }

  async rejection(ask: (leader: number) => Request): Promise<string> {
    for (;;) {
      const request = ask(await this.leader());
      await this.#settled("it is refused", request);
      if (request.state === "done") throw new Error("it was not refused");
      if (!PASSING.includes(request.why)) return request.why;
      await this.step();
    }
  }

  become(...members: readonly (number | MemberInfo)[]): Promise<void> {
    const target = members.map((member) => (typeof member === "number" ? { id: member } : member));
    const holds = (leader: number) => {
      const { isChanging, isJoint, members: present } = this.node(leader);
      return !isChanging && !isJoint && describeMembers(present) === describeMembers(target);
    };
    const ask = (leader: number) => {
      const { isChanging, isJoint, members: present } = this.node(leader);
      // One change at a time: a pending one ends first.
      if (isChanging || isJoint) return REFUSED;
      const learners = withLearners({ members: completed(present), joint: false, autoLeave: false }, target);
      return this.reconfigure(leader, learners ?? target);
    };
    return this.insist(`the members are ${describeMembers(target)}`, ask, holds);
  }

  handOver(target: number): Promise<void> {
    const holds = (leader: number) => leader === target;
    return this.insist(`node ${target} leads`, (leader) => this.transfer(leader, target), holds);
  }

  async snapshot(id: number): Promise<void> {
    const mark = this.mark();
    for (let steps = 0; !(await this.takeSnapshot(id)); steps++) {
      if (this.isTooLong(steps, mark)) throw new Error(`node ${id} takes no snapshot\n${this.#describe()}`);
      await this.step();
    }
  }

  async outcome(offer: Offer): Promise<Offer["state"]> {
    await this.until("an offer has an outcome", () => offer.state !== "waiting" || this.#isOvertaken(offer));
    return offer.state === "waiting" ? "unknown" : offer.state;
  }

  /**
   * Offers one command, once. If a later leader does not have it by the time it answers reads, it is never committed.
   */
  async #commitOne(command: string): Promise<void> {
    for (;;) {
      const outcome = await this.outcome(this.offer(await this.leader(), command));
      if (outcome === "committed") return;
      if (outcome === "unknown" && (await this.read()).includes(command)) return;
      await this.step();
    }
  }

  /** Waits for the response, or until there is a later leader: a removed node may never hear of its own changes. */
  async #settled(what: string, request: Request): Promise<void> {
    await this.until(what, () => request.state !== "waiting" || this.#isOvertaken(request));
  }

  #isOvertaken({ node, term }: Asked): boolean {
    const leader = this.#leaderAmong(this.#connected());
    return leader !== 0 && leader !== node && this.node(leader).term > term;
  }

  #connected(): number[] {
    return this.ids.filter((id) => !this.#isolated.has(id) && this.node(id).isUp);
  }

  #leaderAmong(ids: readonly number[]): number {
    let found = 0;
    let highest = 0;
    for (const id of ids) {
      const { isUp, leads, term } = this.node(id);
      if (!isUp || !leads || term <= highest) continue;
      found = id;
      highest = term;
    }
    return found;
  }

  #describe(): string {
    return this.ids
      .map((id) => {
        const { applied, commands, commit, isUp, last, leader, leads, members, snapshot, term } = this.node(id);
        if (!isUp) return `node ${id} is down`;
        const log = `log ${last}, commit ${commit}, applied ${applied}, snapshot ${snapshot}`;
        const who = `${leads ? "leads" : `follows ${leader}`} in term ${term}`;
        return `node ${id} ${who}, ${log}, ${commands.length} commands, members ${describeMembers(members)}`;
      })
      .join("\n");
  }
}

/**
 * "1 2 3L 4W": the members by id. L is a learner, LP one to be promoted, W a witness; O votes in the outgoing set, B
 * in both.
 */
export function describeMembers(members: readonly MemberInfo[]): string {
  const { LEARNER, OUTGOING, PROMOTE, VOTER, WITNESS } = MemberRole;
  return [...members]
    .sort((a, b) => a.id - b.id)
    .map(({ id, priority = 0, roles = VOTER }) => {
      const both = (roles & (VOTER | OUTGOING)) === (VOTER | OUTGOING);
      const voter = both ? "B" : (roles & OUTGOING) !== 0 ? "O" : "";
      const learner = (roles & LEARNER) !== 0 ? "L" : "";
      const kind = `${voter}${learner}${(roles & PROMOTE) !== 0 ? "P" : ""}${(roles & WITNESS) !== 0 ? "W" : ""}`;
      return `${id}${kind}${priority > 0 ? `^${priority}` : ""}`;
    })
    .join(" ");
}

function completed(members: readonly MemberInfo[]): Required<MemberInfo>[] {
  return members.map((member) => ({ roles: MemberRole.VOTER, address: "", priority: 0, ...member }));
}
