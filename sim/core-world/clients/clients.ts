/**
 * Clients of a replicated register with several keys, and the state machine that serves them. With them, the
 * linearizability checker can verify a random run. Reads and writes both go through the log. Every write has a unique
 * value.
 *
 * A client gets its response from the node that it asked. If that node crashes, or the client gives up, the client does
 * not know the operation's outcome, and starts another operation. Clients with sessions repeat their requests
 * instead: they are in session-clients.ts.
 */

import { encodePlain } from "../../../host/session/envelope.js";
import type { Random } from "../../base/random.js";
import type { Operation } from "../../checkers/history.js";
import type { Region } from "../../engines/core-under-test.js";
import type { SimMachine } from "../machine.js";
import { COMMAND_BYTES, KEYS, WRITE } from "./register-command.js";
import type { SessionClients } from "./session-clients.js";

/** Names of the registers in a history. */
const KEY_NAMES: readonly string[] = Array.from({ length: KEYS }, (_, key) => `${key}`);

const Outcome = { OPEN: 0, OK: 1, FAILED: 2, UNKNOWN: 3 } as const;

/** A request that goes through the log, before it is proposed. */
export interface ClientRequest {
  readonly client: number;
  readonly key: number;
  /** Whether the request is a write; otherwise it is a read. */
  readonly write: boolean;
  /** Length of its command in bytes. */
  readonly length: number;
}

/** A read that does not go through the log, before it is requested. */
export type ClientQuery = Pick<ClientRequest, "client" | "key">;

/** A request that a client waits for. */
export interface WaitingRequest {
  readonly client: number;
  /** The node that received the request. */
  readonly node: number;
  /** The request's index in that node's log; below 0 for a read that does not go through the log. */
  readonly index: number;
  readonly term: number;
}

class Request {
  node = 0;
  index = 0;
  term = 0;
  outcome: number = Outcome.OPEN;
  returned = 0;
  /** The result of a read: the id of the request that wrote the value, 0 for none. */
  result = 0;

  constructor(
    readonly id: number,
    readonly client: number,
    readonly key: number,
    readonly isWrite: boolean,
    readonly invoked: number,
  ) {}
}

/**
 * The open requests of one node, in order of arrival. It is an array because they are few, change all the time, and the
 * oldest is needed first: a map would be rebuilt over and over.
 */
class OpenRequests {
  readonly #requests: Request[] = [];

  /** The oldest request. */
  get first(): Request | undefined {
    return this.#requests[0];
  }
  /** The request at an index of the log. */
  at(index: number): Request | undefined {
    for (const request of this.#requests) if (request.index === index) return request;
    return undefined;
  }
  add(request: Request): void {
    this.#requests.push(request);
  }
  remove(request: Request): void {
    const index = this.#requests.indexOf(request);
    if (index === 0) this.#requests.shift();
    else if (index > 0) this.#requests.splice(index, 1);
  }
}

/** All clients of a run. */
export class Clients {
  /** The clients with sessions; null in a run without any. */
  sessions: SessionClients | null = null;
  readonly #requests: Request[] = [];
  /** Each client's open request. */
  readonly #open: (Request | null)[];
  /** The open requests of each node. */
  readonly #atNode: OpenRequests[] = [];
  readonly #buffer: Uint8Array;
  readonly #view: DataView;
  readonly #random: Random;
  #time = 0;
  #answered = 0;
  #idle: Request | null = null;

  /** @param maxPayload the longest command, in bytes */
  constructor(clients: number, nodes: number, maxPayload: number, random: Random) {
    this.#open = new Array<Request | null>(clients).fill(null);
    for (let id = 1; id <= nodes; id++) this.#atNode[id] = new OpenRequests();
    this.#buffer = new Uint8Array(maxPayload);
    this.#view = new DataView(this.#buffer.buffer);
    this.#random = random;
  }

  /** Draws the next request. Null if the drawn client is waiting. */
  draw(): ClientRequest | null {
    const random = this.#random;
    const client = random.below(this.#open.length);
    if (this.#open[client] !== null) return null;
    const key = random.below(KEYS);
    const write = !random.oneIn(3);
    // Usually short commands, sometimes as long as possible.
    const longest = this.#buffer.length - COMMAND_BYTES;
    const length = COMMAND_BYTES + (random.oneIn(16) ? longest : random.below(Math.min(24, longest + 1)));
    return { client, key, write, length };
  }

  /** The command of a request of a client that is not waiting: a view that is valid until the next call. */
  command({ client, key, write: isWrite, length }: ClientRequest): Uint8Array {
    const id = this.#requests.length + 1;
    this.#idle = new Request(id, client, key, isWrite, this.tick());
    this.#view.setUint32(0, id, true);
    this.#view.setUint32(4, key | (isWrite ? WRITE : 0), true);
    const command = this.#buffer.subarray(0, length);
    return this.sessions === null ? command : encodePlain(command);
  }

  /** The number of the next event that clients notice. */
  tick(): number {
    return ++this.#time;
  }

  /** Whether the client exists and waits for nothing. */
  isIdle(client: number): boolean {
    return this.#open[client] === null;
  }

  /** Records that a node accepted the request from `command`, at (index, term) of its log. */
  taken(node: number, index: number, term: number): void {
    const request = this.#idle;
    if (request === null) throw new Error("no request was drawn");
    request.node = node;
    request.index = index;
    request.term = term;
    this.#requests.push(request);
    this.#open[request.client] = request;
    const open = this.#openAt(node);
    const before = open.at(index);
    // Its entry was removed here, but others may still commit it.
    if (before !== undefined) this.#end(before, Outcome.UNKNOWN, 0);
    open.add(request);
  }

  /** Records that a node applied the entry (index, term). A read there gets the value written by request `seen`. */
  applied(node: number, index: number, term: number, seen: number): void {
    const request = this.#openAt(node).at(index);
    if (request === undefined) return;
    // Another entry is committed at its index, so this one never will be.
    if (request.term !== term) this.#end(request, Outcome.FAILED, 0);
    else this.#end(request, Outcome.OK, seen);
  }

  /** Draws a read that does not go through the log. Null if the drawn client is waiting. */
  drawQuery(): ClientQuery | null {
    const client = this.#random.below(this.#open.length);
    return this.#open[client] === null ? { client, key: this.#random.below(KEYS) } : null;
  }

  /**
   * A client that is not waiting asks a node for a read that does not go through the log. Returns a function that
   * takes the outcome: the id of the request that wrote the value, or undefined if the read was refused.
   */
  query(node: number, { client, key }: ClientQuery): (seen: number | undefined) => void {
    const id = this.#requests.length + 1;
    const request = new Request(id, client, key, false, this.tick());
    request.node = node;
    request.index = -id;
    this.#requests.push(request);
    this.#open[client] = request;
    this.#openAt(node).add(request);
    return (seen: number | undefined) => {
      if (request.outcome !== Outcome.OPEN) return;
      this.#end(request, seen === undefined ? Outcome.FAILED : Outcome.OK, seen ?? 0);
    };
  }

  /** Draws the client that gives up; null if the drawn one waits for nothing. */
  drawImpatient(): number | null {
    const client = this.#random.below(this.#open.length);
    return this.#open[client] === null ? null : client;
  }

  /** Has a waiting client give up, so that the outcome of its request is unknown. */
  giveUp(client: number): void {
    const request = this.#open[client];
    if (request !== undefined && request !== null) this.#end(request, Outcome.UNKNOWN, 0);
  }

  /** The requests that clients are waiting for. */
  *waiting(): Generator<WaitingRequest> {
    for (const request of this.#open) if (request !== null) yield request;
  }

  /** Ends the requests at a crashed node with an unknown outcome: its clients never get a response. */
  crashed(node: number): void {
    const open = this.#openAt(node);
    for (let next = open.first; next !== undefined; next = open.first) this.#end(next, Outcome.UNKNOWN, 0);
    this.sessions?.crashed(node);
  }

  /** Number of answered requests. */
  get answered(): number {
    return this.#answered + (this.sessions?.counts.answered ?? 0);
  }

  /** The clients' observations, for the linearizability checker. */
  *history(): Generator<Operation> {
    for (const request of this.#requests) yield operationOf(request);
    if (this.sessions !== null) yield* this.sessions.history();
  }

  #openAt(node: number): OpenRequests {
    const open = this.#atNode[node];
    if (open === undefined) throw new RangeError(`there is no node ${node}`);
    return open;
  }

  #end(request: Request, outcome: number, result: number): void {
    request.outcome = outcome;
    request.result = result;
    request.returned = this.tick();
    if (outcome === Outcome.OK) this.#answered++;
    this.#open[request.client] = null;
    this.#openAt(request.node).remove(request);
  }
}

/**
 * A request as the checker needs it. Each kind has one object literal for speed: a run has tens of thousands of them.
 */
function operationOf(request: Request): Operation {
  const { client, id, invoked, isWrite, outcome, result: seen, returned } = request;
  const key = KEY_NAMES[request.key] as string;
  if (outcome === Outcome.OK) {
    if (isWrite) {
      return { client, key, invoked, kind: "write", argument: `${id}`, outcome: "ok", returned, result: null };
    }
    return { client, key, invoked, kind: "read", outcome: "ok", returned, result: seen === 0 ? null : `${seen}` };
  }
  const ended = outcome === Outcome.FAILED ? "failed" : "unknown";
  const end = outcome === Outcome.OPEN ? null : returned;
  if (isWrite) return { client, key, invoked, kind: "write", argument: `${id}`, outcome: ended, returned: end };
  return { client, key, invoked, kind: "read", outcome: ended, returned: end };
}

/** The registers of one node. */
export class RegisterMachine implements SimMachine {
  readonly #values = new Int32Array(KEYS);

  constructor(
    readonly node: number,
    readonly clients: Clients,
  ) {}

  apply(index: number, term: number, memory: Region, offset: number, _length: number): void {
    const word = offset >>> 2;
    const seen = this.execute(memory.words[word] as number, memory.words[word + 1] as number);
    this.clients.applied(this.node, index, term, seen);
  }
  /** Executes a command of two words; returns the request that wrote the key's value, after the command. */
  protected execute(id: number, what: number): number {
    const key = what & (KEYS - 1);
    if ((what & WRITE) !== 0) this.#values[key] = id;
    return this.#values[key] as number;
  }
  save(): Uint8Array {
    return new Uint8Array(this.#values.slice().buffer);
  }
  load(state: Uint8Array): void {
    if (state.length === 0) this.#values.fill(0);
    else this.#values.set(new Int32Array(state.slice().buffer));
  }
  /** The request that wrote the key's value; 0 if there was none. */
  value(key: number): number {
    return this.#values[key] as number;
  }
}
