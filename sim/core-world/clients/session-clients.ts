/**
 * Drives session clients step by step. Each has several commands pending, and repeats a request on any node until it
 * has a response. So the log contains a command several times, also under several leaders, and it must be applied once.
 * A session is lost when it expires by log time, or when other sessions replace it. Then the client does not know the
 * outcome of its pending commands, and opens another session.
 */

import type { Random } from "../../base/random.js";
import type { Report } from "../../base/violation.js";
import { ExactlyOnce } from "../../checkers/exactly-once.js";
import type { Operation } from "../../checkers/history.js";
import { type EnvelopeResponse, SessionClient, type SessionRequest } from "../../clients/session-client.js";
import type { SimNode } from "../sim-node.js";
import type { Step } from "../step.js";
import { KEYS } from "./register-command.js";
import { SessionAttempts } from "./session-attempts.js";
import { type Command, SessionCommands } from "./session-commands.js";

/** Number of clients in a run: more than the maximum number of sessions. */
const CLIENTS = 8;
/** The maximum number of unanswered commands per client. */
const MAX_OPEN = 3;
/** How many envelopes of a client may reach a node again, like late copies of a request. */
const MAX_RECENT = 4;

/** A client's action, and its node. */
export type SessionStep = Extract<Step, { do: "REGISTER" | "BEGIN" | "RETRY" | "KEEP_ALIVE" | "CLOSE" | "ECHO" }>;

interface Client {
  readonly session: SessionClient;
  /** The pending commands in the history, by sequence number. */
  readonly open: Map<number, Command>;
  /** The client's latest requests, newest first. */
  readonly recent: SessionRequest[];
}

export class SessionClients {
  readonly once: ExactlyOnce;
  /** The outcomes of sessions so far. */
  readonly counts = {
    opened: 0,
    lost: 0,
    closed: 0,
    begun: 0,
    asked: 0,
    answered: 0,
    /** Answers that were stored at an earlier application. */
    replayed: 0,
    notKept: 0,
    tooFarAhead: 0,
    abandoned: 0,
    /** Envelopes that arrived again. */
    echoes: 0,
  };
  readonly #clients: readonly Client[];
  readonly #commands: SessionCommands;
  readonly #attempts: SessionAttempts;
  readonly #random: Random;

  /** @param tick numbers the events that clients notice */
  constructor(nodes: number, random: Random, tick: () => number, report: Report) {
    this.#clients = Array.from({ length: CLIENTS }, (_, id) => ({
      session: new SessionClient({ id, isKept: true, allowed: ["too far ahead", "answer not kept"], violate: report }),
      open: new Map(),
      recent: [],
    }));
    this.#commands = new SessionCommands(tick);
    this.#attempts = new SessionAttempts(nodes);
    this.#random = random;
    this.once = new ExactlyOnce(report);
  }

  /** Draws a request of a client to a node. */
  draw(node: number): SessionStep {
    const random = this.#random;
    const client = random.below(CLIENTS);
    const { open, recent, session } = this.#client(client);
    if (random.oneIn(6) && recent.length > 0) return { do: "ECHO", node, client, back: random.below(recent.length) };
    if (!session.isOpen) return { do: "REGISTER", node, client };
    const asked = random.below(open.size + 1);
    const sequence = [...open.keys()][asked];
    if (sequence !== undefined && (open.size === MAX_OPEN || random.oneIn(2))) {
      return { do: "RETRY", node, client, sequence };
    }
    if (random.oneIn(16)) return { do: open.size === 0 && random.oneIn(2) ? "CLOSE" : "KEEP_ALIVE", node, client };
    if (open.size === MAX_OPEN) return { do: "KEEP_ALIVE", node, client };
    return { do: "BEGIN", node, client, key: random.below(KEYS), write: !random.oneIn(3) };
  }

  /** Draws a command that its client gives up; null if the drawn client waits for nothing. */
  drawAbandoned(): { readonly client: number; readonly sequence: number } | null {
    const client = this.#random.below(CLIENTS);
    const [sequence] = this.#client(client).open.keys();
    return sequence === undefined ? null : { client, sequence };
  }

  /**
   * The request that a client sends to a node; null if the step does not apply now. Whether the node accepts it
   * makes no difference to the client, which may repeat the request.
   */
  ask(node: SimNode, step: SessionStep): SessionRequest | null {
    const client = this.#clients[step.client];
    if (client === undefined) return null;
    if (step.do === "ECHO") {
      const echo = client.recent[step.back] ?? null;
      if (echo !== null) this.counts.echoes++;
      return echo;
    }
    const asked = this.#ask(client, step, this.#attempts.now(node));
    if (asked !== null) client.recent.unshift(asked);
    client.recent.splice(MAX_RECENT);
    return asked;
  }

  #ask(client: Client, step: Exclude<SessionStep, { do: "ECHO" }>, time: number): SessionRequest | null {
    const { open, session } = client;
    if (step.do === "REGISTER") return session.isOpen ? null : session.register(time);
    if (!session.isOpen) return null;
    switch (step.do) {
      case "BEGIN":
        return open.size < MAX_OPEN ? this.#command(session, this.#begin(client, step), time) : null;
      case "RETRY":
        return open.has(step.sequence) ? this.#command(session, step.sequence, time) : null;
      case "KEEP_ALIVE":
        return session.keepAlive(time);
      case "CLOSE":
        if (open.size > 0) return null;
        this.counts.closed++;
        return session.close(time);
    }
  }

  /** Records that a node accepted a client's request, at (index, term). */
  taken(node: number, index: number, term: number, client: number, request: SessionRequest): void {
    this.#attempts.taken(node, index, { ...request, client, term });
  }

  /** Passes a node's response to the client, when the node has applied the entry (index, term). */
  applied(node: number, index: number, term: number, response: EnvelopeResponse<number>): void {
    const attempt = this.#attempts.applied(node, index, term);
    if (attempt === null) return;
    const { sequence, session } = attempt;
    if (response.kind === "applied") {
      if (response.replayed) this.counts.replayed++;
      this.once.acknowledged({ session, sequence }, response.result);
    }
    const client = this.#client(attempt.client);
    const reception = client.session.receive(attempt, index, response);
    const command = client.open.get(sequence);
    if (reception === "opened") this.counts.opened++;
    else if (reception === "lost") {
      for (const pending of [...client.open.values()]) this.#end(client, pending, null);
      this.counts.lost++;
    } else if (command === undefined) return;
    else if (reception === "applied" && response.kind === "applied") {
      this.#end(client, command, response.result);
      this.counts.answered++;
    } else if (reception === "refused" && client.session.isPending(sequence)) this.counts.tooFarAhead++;
    else if (reception === "refused") {
      // The response was not kept, but all writes have the same result.
      this.#end(client, command, command.isWrite ? command.id : null);
      this.counts.notKept++;
    }
  }

  /** Drops the attempts at a crashed node. Its clients get no response. */
  crashed(node: number): void {
    this.#attempts.crashed(node);
  }

  /** Whether the client exists and waits for this command. */
  isOpen(client: number, sequence: number): boolean {
    return this.#clients[client]?.open.has(sequence) === true;
  }

  /** A client gives up a command that it waits for. */
  abandon(client: number, sequence: number): void {
    const known = this.#client(client);
    const command = known.open.get(sequence);
    if (command === undefined) throw new RangeError(`client ${client} does not wait for ${sequence}`);
    this.#end(known, command, null);
    this.counts.abandoned++;
  }

  /**
   * The requests that must be repeated on a node so that every command is answered. Requests in its log are still in
   * flight.
   */
  *unasked(node: SimNode): Generator<Extract<Step, { do: "RETRY" }>> {
    const inFlight = new Set<string>();
    for (const { client, sequence } of this.#attempts.inFlight(node)) inFlight.add(`${client}/${sequence}`);
    for (const [client, { open }] of this.#clients.entries()) {
      for (const sequence of open.keys()) {
        if (!inFlight.has(`${client}/${sequence}`)) yield { do: "RETRY", node: node.id, client, sequence };
      }
    }
  }

  /** Number of unanswered commands. */
  get open(): number {
    return this.#clients.reduce((sum, { open }) => sum + open.size, 0);
  }

  /** The clients' observations, for the linearizability checker. */
  history(): Generator<Operation> {
    return this.#commands.history();
  }

  /** @returns the new command's sequence number */
  #begin({ open, session }: Client, { client, key, write }: Extract<Step, { do: "BEGIN" }>): number {
    const command = this.#commands.begin({ client, key, isWrite: write }, (bytes) => session.begin(bytes));
    open.set(command.sequence, command);
    this.counts.begun++;
    return command.sequence;
  }

  #command(session: SessionClient, sequence: number, time: number): SessionRequest {
    this.counts.asked++;
    return session.command(sequence, time);
  }

  #end(client: Client, command: Command, result: number | null): void {
    this.#commands.end(command, result);
    client.open.delete(command.sequence);
    client.session.end(command.sequence);
  }

  #client(client: number): Client {
    const known = this.#clients[client];
    if (known === undefined) throw new RangeError(`there is no client ${client}`);
    return known;
  }
}
