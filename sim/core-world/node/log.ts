/**
 * A simulated node's log as bytes: the entries that it writes, reads back and restores. A witness stores commands
 * without payload.
 */

import { Entry, EntryFrame, EntryKind } from "../../../host/core/abi.js";
import { entrySizeOf } from "../../../host/core/entry.js";
import type { NodeUnderTest, Region } from "../../engines/core-under-test.js";
import type { SimulatedNode } from "../context.js";

export class NodeLog<Node extends SimulatedNode = SimulatedNode> {
  constructor(readonly node: Node) {}

  /** The size of the entry at an address. Only a witness may receive commands without payload. */
  sizeAt(memory: Region, position: number): number {
    const { context, id, isWitness } = this.node;
    const kind = (memory.words[(position + Entry.kind) >>> 2] as number) & 0xff;
    if (kind === (isWitness ? EntryKind.NORMAL : EntryKind.STRIPPED)) {
      context.report("witnesses", `node ${id} appends an entry of kind ${kind}`);
    }
    return entrySizeOf(memory.words[(position + Entry.length) >>> 2] as number);
  }

  /** Copies up to `count` entries from `index` on, as many as fit; returns their length in bytes. */
  read(index: number, count: number, memory: Region, offset: number, capacity: number): number {
    const { written } = this.node.disk;
    let bytes = 0;
    for (let i = 0; i < count; i++) {
      const id = written.at(index + i);
      const size = this.#bytesOf(id);
      if (bytes + size > capacity) break;
      this.#copy(id, memory.words, (offset + bytes) >>> 2);
      bytes += size;
    }
    return bytes;
  }

  /** Restores the durable entries from `first` on into a core. */
  restore(core: NodeUnderTest, first: number): void {
    const log = this.node.disk.durable;
    const words = new Int32Array(this.node.plan.maxMessage >>> 2);
    const bytes = new Uint8Array(words.buffer);
    let used = 0;
    for (let index = first; index <= log.last; index++) {
      const id = log.at(index);
      const size = this.#bytesOf(id);
      if (used + size > bytes.length) {
        core.restoreEntries(bytes.subarray(0, used));
        used = 0;
      }
      this.#copy(id, words, used >>> 2);
      used += size;
    }
    if (used > 0) core.restoreEntries(bytes.subarray(0, used));
  }

  #bytesOf(id: number): number {
    const { tree } = this.node.context;
    return this.node.isWitness && tree.kind(id) === EntryKind.NORMAL ? EntryFrame.HEADER : tree.bytesOf(id);
  }

  #copy(id: number, target: Int32Array, start: number): void {
    const { tree } = this.node.context;
    if (this.node.isWitness) tree.copyStripped(id, target, start);
    else tree.copy(id, target, start);
  }
}
