/**
 * The host world: complete production nodes (host/node/raft-node.ts with its write-ahead log, its snapshot store and
 * the key-value machine) in one process, on simulated disks, a simulated network and virtual time. Nothing waits for
 * real events. An event of virtual time happens, then all promises that it settled run to their end (the process's next
 * tick comes only when no microtask is left), and then the rules are checked. The same settings give the same run.
 *
 * Fault model: see faults.ts. Synced data may be destroyed at a minority of the voters at a time, and a new member
 * replaces each of them before the next may be hit. As long as that holds, nothing acknowledged may be lost. A disaster
 * destroys a quorum for good. What is recovered then is another cluster, with its own nodes, clients and promises
 * (generation.ts).
 */

import { EventKind, EventKindName } from "../../../host/core/abi.js";
import { type CoreModule, shippedCore } from "../../../host/core/module.js";
import { Digest } from "../../base/digest.js";
import { Chaos } from "../kernel/chaos.js";
import { EventLabel, EventQueue, type SimEvent } from "../kernel/event-queue.js";
import { Faults } from "../kernel/faults.js";
import { Network } from "../kernel/network.js";
import { Rng } from "../kernel/rng.js";
import type { Script } from "../kernel/script.js";
import { Applications } from "../kv/checked-kv-machine.js";
import { Client } from "../kv/clients.js";
import type { HostSettings } from "../settings.js";
import { StoreClient } from "../kv/store-client.js";
import { StoreRecord } from "../kv/store-record.js";
import type { NodeContext, Within } from "./context.js";
import { Generation } from "./generation.js";
import { Host } from "./host.js";
import { Operator } from "./operator.js";

const MICROSECONDS = 1000;
/** Number of events in a report. */
const TOLD = 30;
/** Disk calls within one event that indicate an endless loop. */
const MAX_CALLS = 200_000;

/** A rule was broken. */
export interface HostViolation {
  readonly rule: string;
  readonly detail: string;
  /** The last events, oldest first. */
  readonly events: readonly string[];
}

export class NodeWorld implements NodeContext {
  readonly queue = new EventQueue();
  readonly random: Rng;
  readonly faults: Faults;
  readonly network: Network;
  readonly digest = new Digest();
  /** All clusters so far; the current one is last. */
  readonly generations: Generation[];
  readonly operator: Operator;
  readonly clients: readonly Client[];
  readonly hosts: Host[] = [];
  readonly keys: readonly string[];
  /** That of the current cluster. */
  storeClient: StoreClient | undefined;
  violation: HostViolation | undefined;
  /** Events so far. */
  steps = 0;
  /** Number of elected leaders. */
  elections = 0;
  /** Whether clients send new requests. */
  isServing = true;
  /** Whether they wait without a time limit. */
  isPatient = false;
  /** Whether the run continues. */
  isRunning = true;
  readonly probes = new Map<string, number>();
  readonly #events = new Float64Array(EventKind.COUNT);
  readonly #chaos = new Chaos(this);
  readonly #touched = new Set<Host>();
  readonly #told: SimEvent[] = [];

  constructor(
    readonly settings: HostSettings,
    readonly module: CoreModule = shippedCore(),
    script?: Script,
    /** Called after every event. */
    private readonly onStep: (world: NodeWorld) => void = () => undefined,
  ) {
    // Logs derive identities from what is forked from it.
    this.random = new Rng(settings.seed, false);
    this.faults = new Faults(settings.faults, this.fork(), this.queue, script);
    this.network = new Network(this.queue, this.fork(), this.faults, this.digest);
    const members = Array.from({ length: settings.nodes }, (_, i) => i + 1);
    this.generations = [new Generation(0, members, new Applications((rule, detail) => this.violate(rule, detail)))];
    this.operator = new Operator(this);
    this.keys = Array.from({ length: settings.keys }, (_, i) => `k${i}`);
    for (const id of members) this.hosts.push(new Host(this, id, false));
    this.clients = Array.from({ length: settings.clients }, (_, i) => new Client(this, i + 1));
    this.storeClient = this.#storeClientOf(this.generation);
  }

  /** The cluster that clients know. */
  get generation(): Generation {
    return this.generations.at(-1) as Generation;
  }

  get applications(): Applications {
    return this.generation.applications;
  }

  get members(): readonly number[] {
    return this.generation.members;
  }

  /** Another source of randomness, derived from the seed. */
  fork(): Rng {
    return new Rng(this.random.next());
  }

  get milliseconds(): number {
    return Math.floor(this.queue.now / MICROSECONDS);
  }

  begin(): void {
    for (const host of this.hosts) host.boot();
    for (const client of this.clients) {
      client
        .run()
        .catch((error: unknown) => this.violate("client", error instanceof Error ? `${error.stack}` : `${error}`));
    }
    this.storeClient?.begin();
    this.#chaos.begin();
  }

  /** Lets the next event happen, and checks the result. False if there are no more events, or a rule is broken. */
  async step(): Promise<boolean> {
    const event = this.queue.next();
    if (event?.task === undefined) return false;
    this.steps++;
    this.#note(event);
    const calls = this.#calls();
    event.task();
    await settled();
    if (this.#calls() - calls > MAX_CALLS) this.violate("progress", `more than ${MAX_CALLS} calls of the disk at once`);
    for (const host of this.#touched) host.look();
    this.#touched.clear();
    this.onStep(this);
    return this.violation === undefined;
  }

  /** A rule is broken; the first one is the result of the run. */
  violate(rule: string, detail: string): void {
    if (this.violation !== undefined) return;
    this.violation = { rule, detail, events: this.#told.map(describeEvent) };
  }

  touched(host: Host): void {
    this.#touched.add(host);
  }

  /** A rare path was reached. */
  probe(name: string): void {
    this.probes.set(name, (this.probes.get(name) ?? 0) + 1);
  }

  /** The core reported an event. */
  observed(kind: number): void {
    this.#events[kind] = (this.#events[kind] ?? 0) + 1;
  }

  /** How often each event of the core was reported, by name. */
  events(): Record<string, number> {
    return Object.fromEntries([...this.#events].map((count, kind) => [EventKindName[kind] ?? `${kind}`, count]));
  }

  /** A node is the leader of a term of its cluster. */
  leads(id: number, term: number, generation = this.generation): void {
    const leader = generation.leads(id, term);
    if (leader === "first") {
      this.elections++;
      this.#chaos.elected(id);
    } else if (leader !== id) this.violate("election safety", `nodes ${leader} and ${id} both lead in term ${term}`);
  }

  /** A node that believes it leads: the one with the latest term. */
  leader() {
    let newest: NonNullable<Host["up"]> | undefined;
    for (const { generation, up } of this.hosts) {
      if (up?.node.isLeader !== true || generation !== this.generation) continue;
      if (newest === undefined || up.node.status.term > newest.node.status.term) newest = up;
    }
    return newest;
  }

  /** Whether durable data on a host's disk may be destroyed: only if a quorum of the voters does not need it. */
  mayDamage(host: Host): boolean {
    if (!this.faults.on || host.state !== "member") return false;
    if (host.volume.isDamaged) return true;
    if (this.operator.isBusy || !this.members.includes(host.id)) return false;
    const others = this.hosts.filter(({ id, volume }) => this.members.includes(id) && volume.isDamaged);
    return others.length + 1 <= Math.floor((this.members.length - 1) / 2);
  }

  /** Creates a node that will join. */
  addHost(): Host {
    const host = new Host(this, this.hosts.length + 1, true);
    this.hosts.push(host);
    return host;
  }

  /** A new member has joined, and may have replaced another one. */
  replaced(old: Host | undefined, by: Host): void {
    this.generation.members = [...this.members.filter((id) => id !== old?.id), by.id];
  }

  /** Another cluster replaces the current one. */
  begins(generation: Generation): void {
    this.generations.push(generation);
    for (const client of this.clients) client.meets(generation);
    this.storeClient = this.#storeClientOf(generation);
    this.storeClient?.begin();
  }

  /** Each cluster has its own: one that was recovered may give the same revisions to other changes. */
  #storeClientOf(generation: Generation): StoreClient | undefined {
    if (!this.settings.watches) return undefined;
    const judge = (rule: string, detail: string) => this.violate(rule, detail);
    generation.store = new StoreRecord(() => this.milliseconds, judge);
    return new StoreClient(this, generation.store);
  }

  /** Resolves after this many ms. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.queue.at(this.queue.now + ms * MICROSECONDS, EventLabel.CLIENT, 0, resolve);
    });
  }

  /** Sends a request and waits this many ms for the result; never rejects. */
  within<T>(ms: number, ask: () => Promise<T>): Promise<Within<T>> {
    return new Promise((resolve) => {
      const alarm = this.queue.at(this.queue.now + ms * MICROSECONDS, EventLabel.CLIENT, 0, () =>
        resolve({ kind: "late" }),
      );
      const end = (outcome: Within<T>) => {
        alarm.task = undefined;
        resolve(outcome);
      };
      // An immediate exception is a result too.
      Promise.resolve()
        .then(ask)
        .then(
          (value) => end({ kind: "ok", value }),
          (error: unknown) => end({ kind: "error", error }),
        );
    });
  }

  #calls(): number {
    return this.hosts.reduce((sum, { volume }) => sum + volume.calls, 0);
  }

  #note(event: SimEvent): void {
    this.digest.number(event.time);
    this.digest.word(event.label);
    this.digest.word(event.node);
    this.#told.push(event);
    if (this.#told.length > TOLD) this.#told.shift();
  }
}

/** Resolves when no microtask is left, because a tick comes after all of them. Call it from a microtask. */
function settled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

const NAMES = Object.entries(EventLabel);

function describeEvent({ label, node, time }: SimEvent): string {
  const name = NAMES.find(([, number]) => number === label)?.[0] ?? `${label}`;
  return `${(time / MICROSECONDS).toFixed(3)} ms: ${name}${node === 0 ? "" : ` of node ${node}`}`;
}
