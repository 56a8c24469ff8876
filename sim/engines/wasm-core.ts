/**
 * The core on the engine that runs this code, in Node or in a browser. All nodes of a world share one instance, so a
 * crash and a restart create no instance, and the space of a released arena is used again.
 */

import { CoreInstance, type Effects } from "../../host/core/instance.js";
import type { CoreModule } from "../../host/core/module.js";
import { CoreNode } from "../../host/core/node.js";
import type { Plan } from "../../host/core/plan.js";
import { Digest } from "../base/digest.js";
import { blankState, readState } from "./core-state.js";
import type { CoreEffects, CoreUnderTest, NodeUnderTest, Region } from "./core-under-test.js";

/** Gives effects the instance's memory as it is at the call, because growing replaces it. */
class EffectsWithMemory implements Effects {
  constructor(
    readonly instance: CoreInstance,
    readonly to: CoreEffects,
  ) {}

  hardState(term: number, vote: number): number {
    return this.to.hardState(term, vote);
  }
  truncate(from: number): number {
    return this.to.truncate(from);
  }
  append(first: number, count: number, lastTerm: number, entries: number, length: number): number {
    return this.to.append(first, count, lastTerm, this.instance, entries, length);
  }
  compact(index: number): number {
    return this.to.compact(index);
  }
  read(index: number, count: number, into: number, capacity: number): number {
    return this.to.read(index, count, this.instance, into, capacity);
  }
  send(to: number, message: number, length: number, barrier: boolean): void {
    this.to.send(to, this.instance, message, length, barrier);
  }
  arm(kind: number, delay: number, jitter: number): void {
    this.to.arm(kind, delay, jitter);
  }
  cancel(kind: number): void {
    this.to.cancel(kind);
  }
  apply(index: number, term: number, command: number, length: number): number {
    return this.to.apply(index, term, this.instance, command, length);
  }
  readSnapshot(index: number, offset: number, into: number, capacity: number, witness: boolean): number {
    return this.to.readSnapshot(index, offset, this.instance, into, capacity, witness);
  }
  writeSnapshot(index: number, term: number, offset: number, bytes: number, length: number, last: boolean): number {
    return this.to.writeSnapshot(index, term, offset, this.instance, bytes, length, last);
  }
  reads(ticket: number, index: number, answered: boolean): void {
    this.to.reads(ticket, index, answered);
  }
  event(kind: number, first: number, second: number): void {
    this.to.event(kind, first, second);
  }
}

class WasmNode implements NodeUnderTest {
  readonly state = blankState();
  readonly #node: CoreNode;

  constructor(node: CoreNode, eventMask: number) {
    this.#node = node;
    node.observe(eventMask);
    this.#refresh();
  }

  get maxPayload(): number {
    return this.#node.maxPayload;
  }
  restoreHardState(term: number, vote: number): void {
    this.#node.restoreHardState(term, vote);
    this.#refresh();
  }
  restoreSnapshot(index: number, term: number, configuration: Uint8Array, compacted: number): void {
    this.#node.restoreSnapshot(index, term, configuration, compacted);
    this.#refresh();
  }
  restoreEntries(entries: Uint8Array): void {
    this.#node.restoreEntries(entries);
    this.#refresh();
  }
  start(now: number): void {
    this.#node.start(now);
    this.#refresh();
  }

  receive(now: number, message: Region, length: number): number {
    const node = this.#node;
    // Messages have a few dozen words, so a loop is faster than making a view of the right length.
    if ((length & 3) === 0 && length <= node.plan.maxMessage) {
      const to = node.instance.words;
      const from = message.words;
      for (let at = node.inbox >>> 2, i = 0; i < length >>> 2; i++) to[at + i] = from[i] as number;
      return this.#respond(node.receiveInbox(now, length));
    }
    return this.#respond(node.receive(now, message.bytes.subarray(0, length)));
  }
  timer(now: number, kind: number): number {
    return this.#respond(this.#node.timer(now, kind));
  }
  propose(command: Uint8Array): number {
    return this.#respond(this.#node.propose(command));
  }
  durableUpTo(index: number, term: number): number {
    return this.#respond(this.#node.durableUpTo(index, term));
  }
  unreachable(peer: number): number {
    return this.#respond(this.#node.unreachable(peer));
  }
  read(now: number, kind: number): number {
    return this.#respond(this.#node.read(now, kind));
  }
  reconfigure(configuration: Uint8Array, force?: boolean): number {
    return this.#respond(this.#node.reconfigure(configuration, force));
  }
  transfer(now: number, target: number): number {
    return this.#respond(this.#node.transfer(now, target));
  }
  endTerm(now: number): number {
    return this.#respond(this.#node.endTerm(now));
  }
  snapshot(index: number, term: number, configuration: Uint8Array): number {
    return this.#respond(this.#node.snapshot(index, term, configuration));
  }
  snapshotFailed(): number {
    return this.#respond(this.#node.snapshotFailed());
  }
  flush(now: number): number {
    return this.#respond(this.#node.flush(now));
  }

  configuration(): Uint8Array {
    return this.#node.configuration;
  }
  brokenInvariant(): number {
    return this.#node.brokenInvariant();
  }
  arenaHash(): string {
    const arena = this.#node.arena;
    const digest = new Digest();
    digest.words(new Int32Array(arena.buffer, arena.byteOffset, arena.length >>> 2), 0, arena.length >>> 2);
    return digest.hex();
  }
  release(): void {
    this.#node.release();
  }

  #respond(status: number): number {
    this.#refresh();
    return status;
  }

  #refresh(): void {
    const { instance, handle } = this.#node;
    readState(instance.words, handle, this.state);
  }
}

/** A compiled core on the WebAssembly engine that runs this code. */
export class WasmCore implements CoreUnderTest {
  readonly name = "v8";
  readonly sha256: string;
  readonly #instance: CoreInstance;

  constructor(module: CoreModule) {
    this.sha256 = module.sha256;
    this.#instance = new CoreInstance(module);
  }

  create(plan: Plan, effects: CoreEffects, eventMask: number): NodeUnderTest {
    return new WasmNode(new CoreNode(this.#instance, plan, new EffectsWithMemory(this.#instance, effects)), eventMask);
  }
}
