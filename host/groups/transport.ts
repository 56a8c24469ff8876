/**
 * One transport for many groups: two hosts are connected like two single nodes, however many groups they have. A
 * group's node has the id of its host, so a peer is the same in all groups. The header of each message names its group.
 * The messages of one tick are sent together.
 *
 * A host has one address. Groups may learn of a new one at different times; the latest one is used. A group
 * without addresses uses those of the others.
 */

import { Header } from "../core/abi.js";
import type { NodeId, Transport, TransportEvents } from "../traits/transport.js";
import { isPacket } from "../transport/requests/format.js";
import { Outbox } from "./outbox.js";

/** Counts since the transport was made. */
export interface GroupTransportStats {
  /** Messages passed to a group. */
  readonly delivered: number;
  /** Messages too short to name a group, or for a group that is not here. */
  readonly dropped: number;
}

/** Whether a group needs to know that a peer cannot be reached. */
export type Concern = (group: number, peer: NodeId) => boolean;

/** Decides which Raft messages pass (roster.ts). Peer requests always do. */
export interface GroupGate {
  /** Whether this host may send. */
  readonly isOpen: boolean;
  /** Whether a group may receive a message of this peer. */
  admits(peer: NodeId, group: number): boolean;
  /** Called when a group has a peer that no other group has. */
  added(): void;
  unreachable(peer: NodeId, reason: string): void;
}

export class GroupTransport {
  gate: GroupGate | undefined;
  /** @internal */
  readonly queueLimits: Transport["queueLimits"];
  readonly #transport: Transport;
  readonly #concerns: Concern;
  readonly #outbox: Outbox;
  readonly #ports = new Map<number, Port>();
  /** The groups that have each peer. */
  readonly #peers = new Map<NodeId, Set<number>>();
  #delivered = 0;
  #dropped = 0;

  /** @param schedule runs a task when all groups have flushed. Default: in the next tick */
  constructor(transport: Transport, concerns: Concern, schedule: (task: () => void) => void = setImmediate) {
    this.#transport = transport;
    this.queueLimits = transport.queueLimits ?? {};
    this.#concerns = concerns;
    this.#outbox = new Outbox((to, bytes) => transport.send(to, bytes), schedule);
  }

  get maxMessageBytes(): number {
    return this.#transport.maxMessageBytes ?? Number.POSITIVE_INFINITY;
  }

  connectedPeers(): readonly NodeId[] | undefined {
    return this.#transport.connectedPeers?.();
  }

  /** The peers of all groups. */
  get peers(): Iterable<NodeId> {
    return this.#peers.keys();
  }

  groupsOf(peer: NodeId): readonly number[] {
    return [...(this.#peers.get(peer) ?? [])];
  }

  get stats(): GroupTransportStats {
    return { delivered: this.#delivered, dropped: this.#dropped };
  }

  /** Starts receiving. Rejects like the underlying transport. */
  start(): Promise<void> {
    return this.#transport.start({
      message: (bytes) => this.#message(bytes),
      unreachable: (peer, reason) => this.#unreachable(peer, reason),
    });
  }

  /** Stops the underlying transport. Messages that have not been sent yet are dropped. */
  stop(): Promise<void> {
    this.#outbox.clear();
    return this.#transport.stop();
  }

  /** The transport of a group's node, which starts and stops it. */
  port(group: number): Transport {
    return new Port(this, group);
  }

  /** Registers a group's port, so that it receives the group's messages. */
  attach(group: number, port: Port): void {
    if (this.#ports.has(group)) throw new Error(`group ${group} already has a node on this host`);
    this.#ports.set(group, port);
  }

  /** Unregisters a group's port, and forgets its peers unless other groups have them. */
  detach(group: number, port: Port): void {
    if (this.#ports.get(group) === port) this.#ports.delete(group);
    for (const [peer, groups] of [...this.#peers]) if (groups.has(group)) this.removePeer(group, peer);
  }

  addPeer(group: number, peer: NodeId, address: string): void {
    const groups = this.#peers.get(peer);
    if (groups === undefined) this.#peers.set(peer, new Set([group]));
    else groups.add(group);
    if (groups === undefined || address !== "") this.#transport.addPeer(peer, address);
    if (groups === undefined) this.gate?.added();
  }

  removePeer(group: number, peer: NodeId): void {
    const groups = this.#peers.get(peer);
    if (groups === undefined || !groups.delete(group) || groups.size > 0) return;
    this.#peers.delete(peer);
    this.#transport.removePeer(peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (this.gate?.isOpen !== false || isPacket(bytes)) this.#outbox.add(to, bytes);
  }

  #message(bytes: Uint8Array): void {
    const header = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const group = bytes.length < Header.size ? -1 : header.getUint32(Header.group, true);
    const port = this.#ports.get(group);
    if (port === undefined) {
      this.#dropped++;
      return;
    }
    if (!isPacket(bytes) && this.gate?.admits(header.getUint32(Header.from, true), group) === false) return;
    this.#delivered++;
    port.events?.message(bytes);
  }

  #unreachable(peer: NodeId, reason: string): void {
    this.gate?.unreachable(peer, reason);
    for (const group of this.groupsOf(peer)) {
      if (this.#concerns(group, peer)) this.#ports.get(group)?.events?.unreachable(peer, reason);
    }
  }
}

/** A group's access to the transport. */
class Port implements Transport {
  readonly #transport: GroupTransport;
  readonly #group: number;
  readonly maxMessageBytes: number;
  readonly queueLimits: Transport["queueLimits"];
  events: TransportEvents | undefined;

  constructor(transport: GroupTransport, group: number) {
    this.#transport = transport;
    this.#group = group;
    this.maxMessageBytes = transport.maxMessageBytes;
    this.queueLimits = transport.queueLimits;
  }

  connectedPeers(): readonly NodeId[] | undefined {
    return this.#transport.connectedPeers();
  }

  async start(events: TransportEvents): Promise<void> {
    this.#transport.attach(this.#group, this);
    this.events = events;
  }

  addPeer(peer: NodeId, address: string): void {
    this.#transport.addPeer(this.#group, peer, address);
  }

  removePeer(peer: NodeId): void {
    this.#transport.removePeer(this.#group, peer);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (this.events !== undefined) this.#transport.send(to, bytes);
  }

  async stop(): Promise<void> {
    this.events = undefined;
    this.#transport.detach(this.#group, this);
  }
}
