/**
 * Clients of the key-value store. Each has a session, and sends one request at a time: writes, deletions and
 * comparisons in its session, under an idempotency key, or without either; reads through the log, by a round, or by a
 * lease, on any node. It repeats what it safely can, on other nodes, until it is answered or gives up.
 */

import { encodeCommand, type KvCommand } from "../../../host/kv/command.js";
import type { KvResult } from "../../../host/kv/machine.js";
import type { KvStoreResult } from "../../../host/kv/store.js";
import { NotLeaderError, RaftError } from "../../../host/node/errors.js";
import type { Result, Value } from "../../checkers/history.js";
import { type Insisted, noSessionCounts, type Outcome, SessionDriver } from "../../clients/session-driver.js";
import type { Rng } from "../kernel/rng.js";
import type { NodeContext, SimulatedHost } from "../nodes/context.js";
import { checkLoss } from "../nodes/definite-responses.js";
import type { Generation } from "../nodes/generation.js";
import type { KvContext } from "./context.js";
import { readLocally } from "./local-reads.js";
import { bytesOf, drawValue, textOf } from "./values.js";

/** The longest time that a client waits for one response, in ms. */
const TIMEOUT_MS = 2500;
const BACKOFF = 120;
/** A client abandons one attempt in this many early. Its request may still take effect. */
const HASTE = 5;
const MAX_HASTE = 50;
/** The number of attempts before a client gives up. */
const ATTEMPTS = 12;
/** One request in this many repeats one of the newest answered commands in the client's session. */
const REPEATS = 12;

type Manner = "session" | "keyed" | "plain";
const MANNERS: readonly Manner[] = ["session", "session", "session", "keyed", "plain"];
type ReadKind = "log" | "index" | "lease" | "local";
const READS: readonly ReadKind[] = ["log", "index", "index", "lease", "local"];

export class Client {
  /** The client's current request, for reports; undefined if it waits for nothing. */
  doing: string | undefined;
  private readonly world: NodeContext;
  readonly #random: Rng;
  readonly #session: SessionDriver;
  /** The node that was named as the leader. */
  #hint = 0;
  #values = 0;
  #lastSeen: Value = null;

  constructor(
    private readonly kv: KvContext,
    readonly id: number,
  ) {
    this.world = kv.world;
    this.#random = kv.world.fork();
    this.#session = new SessionDriver({
      id,
      requester: { insist: (envelope) => this.#propose(envelope, true, ATTEMPTS) },
      now: () => kv.world.milliseconds,
      violate: (rule, detail) => kv.world.violate(rule, detail),
      probe: (name) => kv.world.probe(name),
      counts: noSessionCounts(),
      isKept: true,
    });
  }

  /** Sends requests until told to stop. */
  async run(): Promise<void> {
    while (this.world.isServing) {
      await this.world.sleep(this.#random.below(2 * this.kv.settings.thinking) + 1);
      if (!this.world.isServing) break;
      await this.#request();
      this.doing = undefined;
    }
  }

  /**
   * Tells the client that a recovered cluster has replaced its own. As the manual says, the client no longer uses its
   * old session, and abandons its pending request. It may repeat only commands that the new cluster contains.
   */
  meets({ beginning }: Generation): void {
    this.#session.recovered(beginning.kept);
  }

  /** Reads a key linearizably, until it is answered. */
  async look(key: string): Promise<Value | undefined> {
    return this.#read(key, "index", Number.POSITIVE_INFINITY);
  }

  /** Writes a new value to the first key, so that the log gets another entry. */
  async touch(): Promise<void> {
    const key = this.kv.keys[0] ?? "";
    const value = `${this.id}.${++this.#values}`;
    await this.#write(key, { kind: "write", argument: value }, { kind: "put", key, value: bytesOf(value) }, "keyed");
    this.doing = undefined;
  }

  async #request(): Promise<void> {
    const random = this.#random;
    const { keys } = this.kv;
    if (random.oneIn(REPEATS)) {
      this.doing = "a command that was answered before";
      return this.#session.repeat((bound) => random.below(bound));
    }
    const key = keys[random.below(keys.length)] ?? "";
    if (random.oneIn(3)) {
      const kind = READS[random.below(READS.length)] ?? "log";
      const host = kind === "local" ? this.#target() : undefined;
      if (host !== undefined) readLocally(this.kv, host, key);
      if (kind !== "local") await this.#read(key, kind, ATTEMPTS);
      return;
    }
    const manner = MANNERS[random.below(MANNERS.length)] ?? "plain";
    const value = drawValue(`${this.id}.${++this.#values}`, random);
    const kind = random.below(10);
    if (kind < 6)
      await this.#write(key, { kind: "write", argument: value }, { kind: "put", key, value: bytesOf(value) }, manner);
    else if (kind < 8) await this.#write(key, { kind: "delete" }, { kind: "delete", key }, manner);
    else await this.#compareAndSet(key, value, manner);
  }

  async #compareAndSet(key: string, value: string, manner: Manner): Promise<void> {
    const expected = this.#lastSeen;
    const compare =
      expected === null
        ? ({ kind: "absent", key } as const)
        : ({ kind: "value", key, value: bytesOf(expected) } as const);
    const command: KvCommand = { kind: "txn", compare: [compare], then: [{ kind: "put", key, value: bytesOf(value) }] };
    await this.#write(key, { kind: "cas", argument: { expected, value } }, command, manner);
  }

  async #write(
    key: string,
    call:
      | { kind: "write"; argument: string }
      | { kind: "delete" }
      | { kind: "cas"; argument: { expected: Value; value: Value } },
    command: KvCommand,
    manner: Manner,
  ): Promise<void> {
    if (manner === "session" && !this.#session.isOpen) {
      this.doing = "a registration";
      if (!(await this.#session.register())) return;
    }
    this.doing = `${call.kind} of ${key}, ${manner}`;
    const { history } = this.kv.current;
    const handle = history.begin(this.id, { key, ...call });
    const outcome = await this.#once(encodeCommand(command), manner);
    if (outcome.kind === "ok") history.ok(handle, this.#resultOf(outcome.value));
    else history[outcome.kind](handle);
    this.world.probe(`${manner} writes ${outcome.kind}`);
  }

  #resultOf(result: KvStoreResult): Result {
    if (result.kind === "txn") return result.succeeded;
    if (result.kind === "put" || result.kind === "delete") return null;
    this.world.violate("answers", `client ${this.id} was answered "${result.kind}" to a write`);
    return null;
  }

  /** Proposes a command in the given manner: in the session, under an idempotency key, or without either. */
  async #once(command: Uint8Array, manner: Manner): Promise<Outcome<KvStoreResult>> {
    if (manner === "plain") {
      const outcome = await this.#propose(command, false, ATTEMPTS);
      if (outcome.kind !== "ok") return outcome;
      if (outcome.value.kind === "session") return this.#contradicted(outcome.value);
      this.world.applications.acknowledged(outcome.value.index, command);
      return { kind: "ok", value: outcome.value };
    }
    const key = `${this.id}-${this.#values}-${this.world.milliseconds}`;
    const outcome = await (manner === "keyed" ? this.#session.writeKeyed(key, command) : this.#session.write(command));
    if (outcome.kind === "ok") this.world.applications.acknowledged(outcome.value.index, outcome.envelope);
    return outcome;
  }

  #contradicted(result: KvResult): Outcome<never> {
    this.world.violate("answers", `client ${this.id} was answered as somebody else: ${result.kind}`);
    return { kind: "unknown" };
  }

  async #read(key: string, kind: Exclude<ReadKind, "local">, attempts: number): Promise<Value | undefined> {
    this.doing = `a read of ${key}, ${kind}`;
    const { history } = this.kv.current;
    const handle = history.begin(this.id, { key, kind: "read" });
    const outcome = kind === "log" ? await this.#readLog(key, attempts) : await this.#readBeside(key, kind, attempts);
    this.world.probe(`${kind} reads ${outcome.kind}`);
    if (outcome.kind !== "ok") {
      history.failed(handle);
      return undefined;
    }
    this.#lastSeen = outcome.value;
    history.ok(handle, outcome.value);
    return outcome.value;
  }

  async #readLog(key: string, attempts: number): Promise<Outcome<Value>> {
    const outcome = await this.#propose(encodeCommand({ kind: "get", key }), true, attempts);
    if (outcome.kind !== "ok") return outcome;
    if (outcome.value.kind !== "get") return this.#contradicted(outcome.value);
    return { kind: "ok", value: textOf(outcome.value.entry?.value) };
  }

  #readBeside(key: string, kind: "index" | "lease", attempts: number): Promise<Outcome<Value>> {
    return this.#attempt(true, attempts, async (host) => {
      const up = this.kv.processAt(host);
      if (up === undefined) throw new NotLeaderError(0);
      if (kind === "lease" && up.node.tryRead("lease")) this.world.probe("reads within a lease");
      else await up.node.read(kind);
      return textOf(up.machine.inner.get(key)?.value);
    });
  }

  #propose(command: Uint8Array, repeatable: boolean, attempts: number): Promise<Insisted<KvResult>> {
    return this.#attempt(repeatable, attempts, async (host) => {
      const node = this.kv.processAt(host)?.node;
      if (node === undefined) throw new NotLeaderError(0);
      return checkLoss(this.world, host, () => node.propose(command));
    });
  }

  /** Asks one node after the other, as long as the cluster stays the same. */
  async #attempt<T>(
    repeatable: boolean,
    attempts: number,
    ask: (host: SimulatedHost) => Promise<T>,
  ): Promise<Insisted<T>> {
    let isUncertain = false;
    const { generation } = this.world;
    for (let attempt = 0; attempt < attempts || this.world.isPatient; attempt++) {
      const host = this.#target();
      if (host !== undefined) {
        const isHasty = !this.world.isPatient && this.#random.oneIn(HASTE);
        const timeout = isHasty ? 1 + this.#random.below(MAX_HASTE) : TIMEOUT_MS;
        const outcome = await this.world.within(timeout, () => ask(host));
        if (outcome.kind === "ok") return { ...outcome, isUncertain };
        if (this.world.generation !== generation) return { kind: "unknown", isUncertain: true };
        this.#hint = 0;
        if (outcome.kind === "error" && outcome.error instanceof NotLeaderError) this.#hint = outcome.error.leader;
        const isKnown = outcome.kind === "error" && outcome.error instanceof RaftError && outcome.error.definite;
        if (!isKnown) isUncertain = true;
        if (isUncertain && !repeatable) break;
      }
      await this.world.sleep(1 + this.#random.below(BACKOFF));
      if (this.world.generation !== generation) return { kind: "unknown", isUncertain: true };
    }
    return { kind: isUncertain ? "unknown" : "failed", isUncertain };
  }

  #target(): SimulatedHost | undefined {
    const { generation, hosts } = this.world;
    const up = hosts.filter((host) => host.up !== undefined && host.generation === generation);
    const hinted = up.find(({ id }) => id === this.#hint);
    if (hinted !== undefined) return hinted;
    return up[this.#random.below(Math.max(1, up.length))];
  }
}
