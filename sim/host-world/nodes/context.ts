/** What the parts of the host world see of it: nodes, clients, the operator and the faults. */

import type { CoreInstance } from "../../../host/core/instance.js";
import type { CoreModule } from "../../../host/core/module.js";
import type { KvResult } from "../../../host/kv/machine.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import type { SnapshotRecord } from "../disk/checked-snapshots.js";
import type { LogRecord } from "../disk/log-record.js";
import type { Volume } from "../disk/volume.js";
import type { Votes } from "../disk/votes.js";
import type { EventQueue } from "../kernel/event-queue.js";
import type { Faults } from "../kernel/faults.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { Network } from "../kernel/network.js";
import type { Rng } from "../kernel/rng.js";
import type { Applications, CheckedKvMachine } from "../kv/checked-kv-machine.js";
import type { HostSettings } from "../settings.js";
import type { StoreSide } from "../kv/store-side.js";
import type { Contacts } from "./contacts.js";
import type { Generation } from "./generation.js";

/** The result of a request to a node. */
export type Within<T> =
  | { readonly kind: "ok"; readonly value: T }
  | { readonly kind: "error"; readonly error: unknown }
  | { readonly kind: "late" };

/** The parts of a node while its process runs. */
export interface Running {
  readonly incarnation: Incarnation;
  readonly node: RaftNode<KvResult>;
  readonly machine: CheckedKvMachine;
  readonly instance: CoreInstance & { readonly handle: number };
  readonly contacts: Contacts;
  /** Its watches and leases, if there are clients for them. */
  readonly store: StoreSide | undefined;
  isUp: boolean;
  /** The highest index of its state that a client has seen. */
  seen: number;
}

/** What belongs to a node's disk, and outlives its processes. */
export interface Place {
  readonly id: number;
  readonly joins: boolean;
  readonly generation: Generation;
  /** The rate of its clock. */
  readonly rate: number;
  readonly volume: Volume;
  readonly log: LogRecord;
  readonly snapshots: SnapshotRecord;
  readonly votes: Votes;
}

/** How a process ends: power fails, or only the process is gone. */
export type Ending = "power" | "kill";

/** A node's place, and what can be done to its process. */
export interface SimulatedHost extends Place {
  /** `lost`: its disk cannot be trusted, and another node must replace it. `retired`: it is no longer a member.
   * `halted`: the operator keeps it from running. */
  readonly state: "member" | "lost" | "retired" | "halted";
  /** Highest index that it has ever applied. */
  readonly applied: number;
  /** The node, while it is up. */
  readonly up: Running | undefined;
  /** Starts a process, unless one runs or none should. */
  boot(): void;
  end(ending: Ending, calls?: number, outage?: number): void;
  stop(): void;
  halt(ending: Ending, outage: number): void;
  release(generation: Generation): void;
  pause(until: number): void;
  retire(): void;
}

/** The world. */
export interface NodeContext {
  readonly settings: HostSettings;
  readonly module: CoreModule;
  readonly queue: EventQueue;
  readonly random: Rng;
  readonly faults: Faults;
  readonly network: Network;
  readonly hosts: readonly SimulatedHost[];
  readonly keys: readonly string[];
  /** The cluster that clients know. */
  readonly generation: Generation;
  readonly applications: Applications;
  readonly members: readonly number[];
  readonly milliseconds: number;
  /** Whether clients send new requests. */
  readonly isServing: boolean;
  /** Whether they wait without a time limit. */
  readonly isPatient: boolean;
  /** Whether the run continues. */
  readonly isRunning: boolean;
  readonly operator: {
    /** Whether members are changing, or must change. */
    readonly isBusy: boolean;
    replaceLost(host: SimulatedHost): void;
    replaceAny(): boolean;
    meetDisaster(outage: number): Promise<void>;
    snapshot(host: SimulatedHost): void;
    transfer(): void;
  };
  /** Another source of randomness, derived from the seed. */
  fork(): Rng;
  /** A rule is broken; the first one is the result of the run. */
  violate(rule: string, detail: string): void;
  /** A rare path was reached. */
  probe(name: string): void;
  /** The core reported an event. */
  observed(kind: number): void;
  /** Something is about to happen to a node, which is checked after the event. */
  touched(host: SimulatedHost): void;
  /** A node is the leader of a term of its cluster. */
  leads(id: number, term: number, generation?: Generation): void;
  /** A node that believes it leads: the one with the latest term. */
  leader(): Running | undefined;
  /** Whether durable data on a host's disk may be destroyed: only if a quorum of the voters does not need it. */
  mayDamage(host: SimulatedHost): boolean;
  /** Creates a node that will join. */
  addHost(): SimulatedHost;
  /** A new member has joined, and may have replaced another one. */
  replaced(old: SimulatedHost | undefined, by: SimulatedHost): void;
  /** Another cluster replaces the current one. */
  begins(generation: Generation): void;
  /** Resolves after this many ms. */
  sleep(ms: number): Promise<void>;
  /** Sends a request and waits this many ms for the result; never rejects. */
  within<T>(ms: number, ask: () => Promise<T>): Promise<Within<T>>;
}
