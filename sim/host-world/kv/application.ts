/** The key-value store as an application of the host world: its machine, its clients, and the check of their history. */

import { encodeCommand } from "../../../host/kv/command.js";
import { KvMachine, type KvResult } from "../../../host/kv/machine.js";
import { NotLeaderError } from "../../../host/node/errors.js";
import { RaftNode } from "../../../host/node/raft-node.js";
import { History, type Operation } from "../../checkers/history.js";
import { describeNonLinearizable } from "../../checkers/linearizability/problem-text.js";
import type { WorldTotals } from "../kernel/world.js";
import type { Application, ApplicationProcess, NodeContext, ProcessParts, SimulatedHost } from "../nodes/context.js";
import type { Generation } from "../nodes/generation.js";
import { CheckedKvMachine, KvAppliedLog, LargeCheckedKvMachine } from "./checked-kv-machine.js";
import { Client } from "./clients.js";
import type { KvContext, KvGeneration, KvProcess } from "./context.js";
import type { KvSettings } from "./settings.js";

export class KvApplication implements Application, KvContext {
  readonly keys: readonly string[];
  readonly #clients: readonly Client[];
  readonly #processes = new WeakMap<object, KvProcess>();
  readonly #generations = new Map<Generation, KvGeneration>();

  constructor(
    readonly world: NodeContext,
    readonly settings: KvSettings,
  ) {
    this.keys = Array.from({ length: settings.keys }, (_, i) => `k${i}`);
    this.#clients = Array.from({ length: settings.clients }, (_, i) => new Client(this, i + 1));
    this.#register(world.generation);
  }

  get current(): KvGeneration {
    return this.#of(this.world.generation);
  }

  processAt(host: Pick<SimulatedHost, "up"> | undefined): KvProcess | undefined {
    return host?.up && this.#processes.get(host.up.node);
  }

  createProcess({ generation, incarnation, options }: ProcessParts): ApplicationProcess {
    const { sabotage, sessions } = this.settings;
    const { log } = this.#of(generation);
    const kv = new KvMachine(sessions);
    const inner = sabotage.machine?.(kv) ?? kv;
    const Machine = inner.isLarge === true ? LargeCheckedKvMachine : CheckedKvMachine;
    const machine = new Machine(options.id, inner, log, this.keys, () => incarnation.alive);
    if (this.world.settings.faults.has("renewal")) machine.padsWith = this.world.fork();
    const node = new RaftNode<KvResult>({ ...options, machine, comparedState: () => inner.snapshot() });
    this.#processes.set(node, { node, machine, seen: 0 });
    return { node, machine, start: () => node.start(), stop: () => node.stop(), stateDigest: () => inner.digest() };
  }

  begin(): void {
    for (const client of this.#clients) this.world.spawn(client.run());
  }

  generationBegins(generation: Generation): void {
    this.#register(generation);
    for (const client of this.#clients) client.meets(generation);
  }

  pending(): string | undefined {
    const waiting = this.#clients.find(({ doing }) => doing !== undefined);
    return waiting && `client ${waiting.id} waits for ${waiting.doing}`;
  }

  async write(): Promise<void> {
    await this.#clients[0]?.touch();
  }

  async proposeAt(host: SimulatedHost | undefined): Promise<unknown> {
    const node = this.processAt(host)?.node;
    if (node === undefined) throw new NotLeaderError(0);
    return node.propose(encodeCommand({ kind: "get", key: "k0" }));
  }

  /** Reads all keys once more, and checks the responses that clients received. */
  async checkResults(): Promise<void> {
    await Promise.all(this.keys.map((key) => this.#clients[0]?.look(key)));
    for (const generation of this.#generations.keys()) this.#checkHistory(generation);
  }

  totals(): Omit<WorldTotals, "commits"> {
    const operations = [...this.#generations.values()].flatMap(({ history }) => history.operations);
    return { operations: operations.length, answered: operations.filter(({ outcome }) => outcome === "ok").length };
  }

  #register(generation: Generation): void {
    const { applications: log } = generation;
    if (!(log instanceof KvAppliedLog)) throw new TypeError("the generation belongs to another application");
    this.#generations.set(generation, { log, history: new History() });
  }

  #of(generation: Generation): KvGeneration {
    const found = this.#generations.get(generation);
    if (found === undefined) throw new RangeError(`generation ${generation.number} has not begun`);
    return found;
  }

  /** Checks that a generation's history is linearizable. Its initial data counts as written before all requests. */
  #checkHistory(generation: Generation): void {
    const { history, log } = this.#of(generation);
    const before = this.keys.flatMap((key): Operation[] => {
      const argument = log.valueAt(key, generation.beginning.last);
      if (argument === null) return [];
      return [{ client: 0, key, kind: "write", argument, invoked: 0, returned: 0, outcome: "ok", result: null }];
    });
    const problem = describeNonLinearizable([...before, ...history.operations]);
    if (problem !== undefined) this.world.violate("linearizability", problem);
  }
}
