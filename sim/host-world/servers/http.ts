/**
 * HTTP on the simulated network. A request and its response take time, and meet the network's faults: a cut link
 * swallows them, a drop resets the connection, and a delay can bring a request after its sender has given up.
 */

import type { MemberOutcome } from "../../../host/port/cluster/forwarding.js";
import type { MemberClient, MemberRequest } from "../../../host/server/environment/member-client.js";
import { EventLabel } from "../kernel/event-queue.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { Endpoint, Resolver, ServerContext } from "./context.js";

/** Microseconds until a connection to a closed port is refused. */
const REFUSAL_TIME = 200;

type HttpContext = Pick<ServerContext, "network" | "queue">;

export interface HttpEndpoint extends Pick<Endpoint, "connections" | "incarnation"> {
  readonly server: Pick<Endpoint["server"], "handle">;
}

interface HttpHost {
  readonly id: number;
  readonly endpoint: HttpEndpoint | undefined;
}

export interface SimRequest extends Omit<MemberRequest, "maxResponseBytes"> {
  /** The client's address; by default that of its process. */
  readonly address?: string | undefined;
  /** Receives each chunk of the response. */
  readonly onChunk?: ((chunk: Uint8Array) => void) | undefined;
  /** Whether the server does not learn that the client has given up, as behind a proxy. */
  readonly lingers?: boolean | undefined;
}

export function simulatedMemberClient(world: HttpContext, from: Incarnation, resolve: Resolver): MemberClient {
  return { request: ({ host }, request) => sendRequest(world, from, resolve(host), request), close: () => undefined };
}

/** Sends an HTTP request over the simulated network, and resolves with its outcome. Never rejects. */
export function sendRequest(
  world: HttpContext,
  from: Incarnation,
  to: HttpHost | undefined,
  request: SimRequest,
): Promise<MemberOutcome> {
  return new Promise((resolve) => new Connection(world, from, to, request, resolve).open());
}

/** A connection for one request. */
class Connection {
  readonly #disconnect = new AbortController();
  readonly #cleanups: (() => void)[] = [];
  #endpoint: HttpEndpoint | undefined;
  #isServed = false;
  #isOver = false;
  /** When the last part of the response arrives; Infinity once a part was lost. */
  #lastArrival = 0;

  constructor(
    private readonly world: HttpContext,
    private readonly from: Incarnation,
    private readonly to: HttpHost | undefined,
    private readonly request: SimRequest,
    private readonly resolve: (outcome: MemberOutcome) => void,
  ) {}

  open(): void {
    const { from, request, to, world } = this;
    if (!from.alive) return;
    const { onStart, timeout } = request;
    this.#cleanups.push(from.after(timeout, () => this.#giveUp(`no answer within ${Math.ceil(timeout)} ms`)));
    if (onStart !== undefined) this.#cleanups.push(onStart(({ message }) => this.#giveUp(message)));
    if (to !== undefined && world.network.isCut(from.id, to.id)) return;
    const endpoint = to?.endpoint;
    if (endpoint === undefined) {
      this.#toClient(() => this.#end({ kind: "unreachable", reason: "connection refused" }));
      return;
    }
    this.#endpoint = endpoint;
    const reset = () => this.#reset();
    endpoint.connections.add(reset);
    this.#cleanups.push(() => endpoint.connections.delete(reset));
    const time = world.network.transit(from.id, endpoint.incarnation.id, `${request.method} ${request.target}`);
    if (time === undefined) reset();
    else endpoint.incarnation.at(world.queue.now + time, EventLabel.MESSAGE, () => this.#serve(endpoint));
  }

  #serve(endpoint: HttpEndpoint): void {
    if (this.to?.endpoint !== endpoint) return;
    const { address = `10.0.0.${this.from.id}`, body, headers, method, onChunk, target } = this.request;
    const respond = (deliver: () => void) => {
      if (endpoint.incarnation.alive) this.#toClient(deliver);
    };
    // A request that arrives after its client has left is served, until the server notices that.
    if (this.#isOver) this.#notifyServer();
    endpoint.server
      .handle({
        method,
        url: target,
        address,
        headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)])),
        body,
        signal: this.#disconnect.signal,
        onChunk: onChunk && ((chunk) => respond(() => onChunk(chunk))),
      })
      .then(
        (response) => respond(() => this.#end({ kind: "answer", response })),
        () => this.#reset(),
      );
    this.#isServed = true;
  }

  /** Delivers a part of the response, after all earlier ones. */
  #toClient(deliver: () => void): void {
    const { from, to, world } = this;
    if (this.#isOver || this.#lastArrival === Number.POSITIVE_INFINITY) return;
    if (to !== undefined && world.network.isCut(to.id, from.id)) {
      this.#lastArrival = Number.POSITIVE_INFINITY;
      return;
    }
    const isOpen = this.#endpoint !== undefined;
    const time = isOpen
      ? world.network.transit(to?.id ?? 0, from.id, `the response to ${this.request.target}`)
      : REFUSAL_TIME;
    if (time === undefined) {
      this.#reset();
      return;
    }
    this.#lastArrival = Math.max(this.#lastArrival, world.queue.now + time);
    from.at(this.#lastArrival, EventLabel.MESSAGE, () => {
      if (!this.#isOver) deliver();
    });
  }

  #reset(): void {
    if (this.#isOver || this.#lastArrival === Number.POSITIVE_INFINITY) return;
    this.from.at(Math.max(this.#lastArrival, this.world.queue.now + 1), EventLabel.MESSAGE, () =>
      this.#giveUp("connection reset"),
    );
    this.#lastArrival = Number.POSITIVE_INFINITY;
  }

  #giveUp(reason: string): void {
    if (this.#isOver) return;
    this.#end({ kind: "unknown", reason });
    if (this.#isServed) this.#notifyServer();
  }

  #notifyServer(): void {
    const { from, request, world } = this;
    const server = this.#endpoint?.incarnation;
    if (server === undefined || request.lingers === true || world.network.isCut(from.id, server.id)) return;
    const time = world.network.transit(from.id, server.id, `the end of ${request.target}`);
    if (time !== undefined) server.at(world.queue.now + time, EventLabel.MESSAGE, () => this.#disconnect.abort());
  }

  #end(outcome: MemberOutcome): void {
    this.#isOver = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    this.resolve(outcome);
  }
}
