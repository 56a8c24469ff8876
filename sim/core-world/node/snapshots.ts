/**
 * A simulated node's snapshots: its own, and the one that a leader is sending. A saved snapshot is durable at once;
 * the World decides whether and when the core is told. A crash loses a snapshot that is still being received.
 *
 * The bytes of a snapshot are the configuration at its index in wire form, followed by the state machine's bytes.
 */

import { StatusCode } from "../../../host/core/abi.js";
import { configurationLength } from "../../../host/core/configuration.js";
import { equalBytes } from "../../base/bytes.js";
import { EMPTY_LOG } from "../../base/log-tree.js";
import type { SimulatedNode } from "../context.js";

/** The snapshot at which a node's log begins when the node starts. */
export interface Base {
  readonly index: number;
  readonly term: number;
  readonly configuration: Uint8Array;
  /** The state machine's bytes; empty for the empty state. */
  readonly state: Uint8Array;
}

/** A chunk that the node receives. */
export interface Chunk {
  readonly index: number;
  readonly term: number;
  /** The chunk's offset in the snapshot. */
  readonly position: number;
  readonly last: boolean;
}

interface IncomingSnapshot {
  readonly index: number;
  readonly term: number;
  /** The node's term when the first chunk arrived. */
  readonly begun: number;
  image: Uint8Array;
  complete: boolean;
}

/** Splits a snapshot into the configuration and the rest. */
function split(image: Uint8Array): readonly [configuration: Uint8Array, state: Uint8Array] {
  const length = configurationLength(new DataView(image.buffer, image.byteOffset, image.byteLength), 0);
  return [image.subarray(0, length), image.subarray(length)];
}

/** Appends bytes to an image that begins its buffer. The buffer doubles when it is full, so that long snapshots take linear time. */
function extended(image: Uint8Array, bytes: Uint8Array): Uint8Array {
  const length = image.length + bytes.length;
  const longer = new Uint8Array(
    length <= image.buffer.byteLength ? image.buffer : new ArrayBuffer(2 * length),
    0,
    length,
  );
  if (longer.buffer !== image.buffer) longer.set(image);
  longer.set(bytes, image.length);
  return longer;
}

export class NodeSnapshots {
  /** Whether chunks are refused for now. */
  busy = false;
  #incoming: IncomingSnapshot | null = null;
  /** Whether there is a durable snapshot that the core does not know of yet. */
  #untold = false;

  constructor(readonly node: SimulatedNode) {}

  /** Whether a snapshot has been received completely and must be made durable. */
  get isComplete(): boolean {
    return this.#incoming?.complete === true;
  }
  /** The bytes of the incoming snapshot so far; 0 if there is none. */
  get received(): number {
    return this.#incoming?.image.length ?? 0;
  }
  /** Whether the core must be told of a durable snapshot. */
  get isUntold(): boolean {
    return this.#untold;
  }

  /** The snapshot that a restart finds on the disk. */
  found(): Base {
    const { snapshot } = this.node.disk;
    if (snapshot === null) return { index: 0, term: 0, configuration: this.node.bootstrap, state: new Uint8Array() };
    const [configuration, state] = split(snapshot.image);
    return { index: snapshot.index, term: snapshot.term, configuration, state };
  }

  /**
   * Saves the state machine at the applied index. False while that is not possible: nothing new is applied, or the
   * configuration in force is newer.
   */
  save(): boolean {
    const { node } = this;
    const { core, disk, context } = node;
    const { applied, configurationIndex, members } = core.state;
    if (applied <= (disk.snapshot?.index ?? 0) || configurationIndex > applied || members === 0) return false;
    const id = disk.written.at(applied);
    const configuration = core.configuration();
    const state = node.isWitness ? new Uint8Array() : node.machine.save();
    const expected = context.tree.configuration(id);
    if (expected !== EMPTY_LOG && !equalBytes(configuration, context.configurationBytes(expected))) {
      context.report(
        "snapshots agree",
        `node ${node.id} has another configuration in force than its log as of ${applied}`,
      );
    }
    const image = new Uint8Array(configuration.length + state.length);
    image.set(configuration);
    image.set(state, configuration.length);
    if (!node.isWitness) context.rules.snapshots.takes(node.id, applied, image);
    disk.snapshot = { index: applied, term: context.tree.term(id), id, image };
    this.#untold = true;
    node.counts.snapshots++;
    return true;
  }

  /** Makes the received snapshot durable. */
  keepIncoming(): void {
    const incoming = this.#incoming;
    if (incoming === null || !incoming.complete) throw new Error(`node ${this.node.id} has no whole image`);
    const { context, disk } = this.node;
    this.#incoming = null;
    if (!this.node.isWitness) context.rules.snapshots.takes(this.node.id, incoming.index, incoming.image);
    else if (split(incoming.image)[1].length > 0)
      context.report("witnesses", `node ${this.node.id} gets a whole image`);
    // If this node has taken a newer one itself in the meantime, the received one is useless.
    if (incoming.index <= (disk.snapshot?.index ?? 0)) return;
    const id = context.tree.find(incoming.index, incoming.term);
    if (context.rules.committed.path.at(incoming.index) !== id) {
      context.report("state machine safety", `node ${this.node.id} gets a snapshot of what is not committed`);
    }
    disk.snapshot = { index: incoming.index, term: incoming.term, id, image: incoming.image };
    this.#untold = true;
  }

  /** Tells the core of the durable snapshot; the state machine loads it if the core replaces its log with it. */
  tell(): number {
    const { node } = this;
    const { snapshot } = node.disk;
    if (snapshot === null) throw new Error(`node ${node.id} has no snapshot`);
    this.#untold = false;
    const [configuration, state] = split(snapshot.image);
    const isInstall = snapshot.index > node.core.state.applied;
    const status = node.core.snapshot(snapshot.index, snapshot.term, configuration);
    if (!isInstall || status !== StatusCode.OK) return status;
    node.counts.installs++;
    node.machine.load(state);
    node.context.rules.compaction.installs(node.id, snapshot.index);
    node.context.rules.applies.restarts(node.id, snapshot.index);
    return status;
  }

  /** Loses the snapshot that is being received. A durable snapshot stays, and the core must still be told of it. */
  lost(): void {
    this.#incoming = null;
  }

  /** Copies a piece of the snapshot for a follower, as `CoreEffects.readSnapshot` describes. */
  read(index: number, position: number, into: Uint8Array, witness: boolean): number {
    const { context, disk, id } = this.node;
    if (disk.snapshot === null || disk.snapshot.index < index) {
      return context.report("compaction", `node ${id} reads a snapshot of ${index}, which it does not have`);
    }
    // A newer one is durable, but the core does not know of it yet.
    if (disk.snapshot.index > index) return -1;
    const image = witness ? split(disk.snapshot.image)[0] : disk.snapshot.image;
    const piece = image.subarray(position, position + into.length);
    into.set(piece);
    return piece.length;
  }

  /** Takes a chunk of a leader's snapshot, as `CoreEffects.writeSnapshot` describes. */
  write(chunk: Chunk, bytes: Uint8Array): number {
    if (this.busy) return -1;
    const { core, context, id } = this.node;
    const { term } = core.state;
    if (chunk.position === 0) {
      const image = bytes.slice();
      this.#incoming = { index: chunk.index, term: chunk.term, begun: term, image, complete: chunk.last };
      return 0;
    }
    const incoming = this.#incoming;
    if (incoming === null || incoming.image.length !== chunk.position || incoming.index !== chunk.index) {
      return context.report("chunks", `node ${id} is handed a chunk at ${chunk.position} out of order`);
    }
    context.rules.chunks.continues(id, incoming.begun, term);
    incoming.image = extended(incoming.image, bytes);
    incoming.complete = chunk.last;
    return 0;
  }
}
