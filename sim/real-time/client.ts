/**
 * One client of the key-value machine. It waits for a response before its next request. It reads through the log, by a
 * round or by a lease. It writes in its session, under an idempotency key, or without either.
 *
 * It sends reads, and writes without session or key, only once: a definite error promises that nothing happened, and
 * any other error leaves the outcome unknown. It repeats writes in a session or under a key until they are answered.
 */

import { encodeCommand } from "../../host/kv/command.js";
import type { KvStoreResult } from "../../host/kv/store.js";
import type { ReadConsistency } from "../../host/node/raft-node.js";
import type { Random } from "../base/random.js";
import type { Call, History, Result, Value } from "../checkers/history.js";
import { type Outcome, SessionDriver } from "../clients/session-driver.js";
import type { CheckedKvMachine, KvAppliedLog } from "../host-world/kv/checked-kv-machine.js";
import { textOf } from "../host-world/kv/values.js";
import type { Violate } from "../host-world/nodes/applied-log.js";
import { commandOf, toldOf, type WriteCall } from "./calls.js";
import type { ClientCounts, SessionCounts } from "./counts.js";
import { type KvCluster, type KvIncarnation, Requester } from "./requester.js";

/** The context that all clients of a run share. */
export interface Crowd {
  readonly cluster: KvCluster;
  readonly random: Random;
  readonly history: History;
  readonly applications: KvAppliedLog;
  readonly violate: Violate;
  readonly counts: ClientCounts;
  readonly sessions: SessionCounts;
  /** Whether the machines keep sessions and idempotency keys. */
  readonly isKept: boolean;
  /** Draws the key for a new operation. */
  readonly key: () => string;
}

/** One request in this many repeats an answered write of the session. */
const REPEATS = 12;
/** One request in this many closes the session. */
const CLOSES = 25;

type Manner = "session" | "keyed" | "plain";
const MANNERS_WHERE_KEPT: readonly Manner[] = ["session", "session", "session", "keyed", "plain"];
const MANNERS_WHERE_REFUSED: readonly Manner[] = ["session", "keyed", "plain", "plain", "plain", "plain"];

export class KvClient {
  readonly #crowd: Crowd;
  readonly #id: number;
  readonly #requester: Requester;
  readonly #session: SessionDriver;
  #writes = 0;

  constructor(crowd: Crowd, id: number) {
    const { cluster, isKept, violate, random, sessions: counts } = crowd;
    this.#crowd = crowd;
    this.#id = id;
    this.#requester = new Requester(cluster, random, counts);
    this.#session = new SessionDriver({
      id,
      requester: this.#requester,
      violate,
      counts,
      isKept,
      now: () => Math.floor(performance.now()),
    });
  }

  /** Sends one request, if any node is up. */
  async request(): Promise<void> {
    const { isKept, key, random } = this.#crowd;
    if (random.oneIn(REPEATS)) return this.#session.repeat((bound) => random.below(bound));
    if (this.#session.isOpen && random.oneIn(CLOSES)) return this.#session.close();
    const incarnation = this.#requester.target();
    if (incarnation === undefined) return;
    if (random.below(5) < 2) return this.#read(key(), incarnation);
    const manners = isKept ? MANNERS_WHERE_KEPT : MANNERS_WHERE_REFUSED;
    const manner = manners[random.below(manners.length)] ?? "plain";
    if (manner === "session" && !this.#session.isOpen && !(await this.#session.register())) return;
    await this.#write(key(), manner, incarnation);
  }

  /**
   * Reads a key with a ReadIndex read.
   * @returns whether it was answered
   */
  async look(key: string): Promise<boolean> {
    const incarnation = this.#requester.target();
    return (
      incarnation !== undefined &&
      this.#operate({ kind: "read" }, key, () => this.#readBeside("index", key, incarnation))
    );
  }

  async #read(key: string, incarnation: KvIncarnation): Promise<void> {
    const call = { kind: "read" } as const;
    const draw = this.#crowd.random.below(3);
    await this.#operate(call, key, () =>
      draw === 0
        ? this.#once(call, key, incarnation)
        : this.#readBeside(draw === 1 ? "index" : "lease", key, incarnation),
    );
  }

  async #write(key: string, manner: Manner, incarnation: KvIncarnation): Promise<void> {
    const call = this.#draw(key, incarnation.machine);
    const command = encodeCommand(commandOf(call, key));
    await this.#operate(call, key, async () => {
      if (manner === "plain") return this.#once(call, key, incarnation);
      const name = `${this.#id}-${this.#writes}`;
      const outcome = await (manner === "session"
        ? this.#session.write(command)
        : this.#session.writeKeyed(name, command));
      return outcome.kind === "ok" ? this.#told(call, outcome.value, outcome.envelope) : outcome;
    });
  }

  #draw(key: string, machine: CheckedKvMachine): WriteCall {
    const value = `${this.#id}.${++this.#writes}`;
    const draw = this.#crowd.random.below(6);
    if (draw < 3) return { kind: "write", argument: value };
    if (draw < 4) return { kind: "delete" };
    // The state of some node is a good guess, and often wrong.
    return { kind: "cas", argument: { expected: valueAt(machine, key), value } };
  }

  /**
   * Runs an operation, and records its start and end in the history.
   * @returns whether it was answered
   */
  async #operate(call: Call, key: string, ask: () => Promise<Outcome<Result>>): Promise<boolean> {
    const { counts, history } = this.#crowd;
    const handle = history.begin(this.#id, { ...call, key });
    const outcome = await ask();
    if (outcome.kind === "ok") history.ok(handle, outcome.value);
    else history[outcome.kind](handle);
    counts[outcome.kind === "ok" ? "answered" : outcome.kind]++;
    return outcome.kind === "ok";
  }

  /** Reads without the log, and checks that everything applied anywhere before the request is visible. */
  async #readBeside(kind: ReadConsistency, key: string, { machine, node }: KvIncarnation): Promise<Outcome<Value>> {
    const { checker } = this.#crowd.cluster;
    const before = checker.applied;
    const outcome = await this.#requester.once(node.read(kind));
    if (outcome.kind !== "ok") return outcome;
    checker.answers(node.status, kind, before);
    return { kind: "ok", value: valueAt(machine, key) };
  }

  /** Sends a command once, without a session or an idempotency key. */
  async #once(call: Call, key: string, { node }: KvIncarnation): Promise<Outcome<Result>> {
    const command = encodeCommand(commandOf(call, key));
    const outcome = await this.#requester.once(node.propose(command));
    if (outcome.kind !== "ok") return outcome;
    const { value } = outcome;
    return value.kind === "session" ? this.#contradicted(call, value.kind) : this.#told(call, value, command);
  }

  /** Checks that the response to a command matches the entry at which it claims to have been applied. */
  #told(call: Call, result: KvStoreResult, command: Uint8Array): Outcome<Result> {
    const value = toldOf(call, result);
    if (value === undefined) return this.#contradicted(call, result.kind);
    this.#crowd.applications.acknowledged(result.index, command);
    return { kind: "ok", value };
  }

  #contradicted(call: Call, kind: string): Outcome<never> {
    this.#crowd.violate("answers", `client ${this.#id} asked for a ${call.kind}, and is answered "${kind}"`);
    return { kind: "unknown" };
  }
}

function valueAt(machine: CheckedKvMachine, key: string): Value {
  return textOf(machine.inner.get(key)?.value);
}
