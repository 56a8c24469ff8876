/**
 * A node whose exports are called by name with words and bytes, which is what the remote protocol carries. Subclasses
 * decide what a call does: pass it to another process, or run it here and record it.
 */

import { Configuration, type CoreExports, Node as Layout, Member, StatusCode } from "../../../host/core/abi.js";
import { configurationLength } from "../../../host/core/configuration.js";
import { CoreError, statusName } from "../../../host/core/node.js";
import { describeBadPlan, type Plan } from "../../../host/core/plan.js";
import { high, low } from "../../../host/core/words.js";
import { blankState, readState } from "../core-state.js";
import type { NodeUnderTest, Region } from "../core-under-test.js";

/** An export that takes a node. */
export type ExportName = Exclude<
  keyof CoreExports,
  "memory" | "__heap_base" | "__data_end" | "abiVersion" | "planBytes" | "init"
>;

/** The error for a plan that the core rejects; it names the field. */
export function badPlan(plan: Plan): CoreError {
  return new CoreError(`the capacity plan cannot be used: ${describeBadPlan(plan)}`, StatusCode.BAD_PLAN);
}

export abstract class CalledNode implements NodeUnderTest {
  readonly state = blankState();
  abstract readonly maxPayload: number;

  constructor(readonly plan: Plan) {}

  /** Calls an export with the handle, these words and, if it takes bytes, their position and length. Updates the state.
   * At most `maxMessage` bytes. */
  protected abstract call(name: ExportName, words: readonly number[], bytes?: Uint8Array): number;
  /** Reads the state from the Node at `node` in the words. */
  protected take(words: Int32Array, node: number): void {
    readState(words, node, this.state);
    this.configurationOffset = words[(node + Layout.configurationOffset) >>> 2] as number;
  }
  /** A copy of a part of the arena. */
  protected abstract peek(from: number, bytes: number): Uint8Array<ArrayBuffer>;
  /** Bytes of the arena. */
  protected abstract readonly size: number;
  /** Position of the configuration in effect in the arena; read from each Node that a call returns. */
  protected configurationOffset = 0;

  abstract brokenInvariant(): number;
  abstract arenaHash(): string;
  /** A copy of the arena, which is the whole node. */
  abstract arena(): Uint8Array;
  abstract release(): void;

  restoreHardState(term: number, vote: number): void {
    this.#expectOk("restoreHardState", [low(term), high(term), vote]);
  }
  restoreSnapshot(index: number, term: number, configuration: Uint8Array, compacted: number): void {
    const words = [low(index), high(index), low(term), high(term), low(compacted), high(compacted)];
    this.#expectOk("restoreSnapshot", words, configuration);
  }
  restoreEntries(entries: Uint8Array): void {
    this.#expectOk("restoreEntries", [], entries);
  }
  start(now: number): void {
    this.#expectOk("start", [low(now), high(now)]);
  }

  receive(now: number, message: Region, length: number): number {
    if (length > this.plan.maxMessage) return StatusCode.OVERSIZED;
    return this.call("receive", [low(now), high(now)], message.bytes.subarray(0, length));
  }
  timer(now: number, kind: number): number {
    return this.call("timer", [low(now), high(now), kind]);
  }
  propose(command: Uint8Array): number {
    return command.length > this.maxPayload ? StatusCode.TOO_LARGE : this.call("propose", [], command);
  }
  durableUpTo(index: number, term: number): number {
    return this.call("durable", [low(index), high(index), low(term), high(term)]);
  }
  unreachable(peer: number): number {
    return this.call("unreachable", [peer]);
  }
  read(now: number, kind: number): number {
    return this.call("read", [low(now), high(now), kind]);
  }
  reconfigure(configuration: Uint8Array, force = false): number {
    if (configuration.length > this.plan.maxMessage) return StatusCode.BAD_CONFIGURATION;
    return this.call(force ? "forceReconfigure" : "reconfigure", [], configuration);
  }
  transfer(now: number, target: number): number {
    return this.call("transfer", [low(now), high(now), target]);
  }
  endTerm(now: number): number {
    return this.call("endTerm", [low(now), high(now)]);
  }
  snapshot(index: number, term: number, configuration: Uint8Array): number {
    if (configuration.length > this.plan.maxMessage) return StatusCode.BAD_CONFIGURATION;
    return this.call("snapshot", [low(index), high(index), low(term), high(term)], configuration);
  }
  snapshotFailed(): number {
    return this.call("snapshotFailed", []);
  }
  flush(now: number): number {
    return this.call("flush", [low(now), high(now)]);
  }

  configuration(): Uint8Array {
    if (this.state.members === 0) return new Uint8Array(0);
    const max = Configuration.size + this.plan.nodes * (Member.size + this.plan.addressBytes);
    const from = this.configurationOffset;
    const bytes = this.peek(from, Math.min(max, this.size - from));
    return bytes.subarray(0, configurationLength(new DataView(bytes.buffer), 0));
  }

  #expectOk(name: ExportName, words: readonly number[], bytes?: Uint8Array): void {
    if (bytes !== undefined && bytes.length > this.plan.maxMessage) {
      throw new RangeError(`${bytes.length} bytes do not fit the inbox of ${this.plan.maxMessage} bytes`);
    }
    const status = this.call(name, words, bytes);
    if (status !== StatusCode.OK) throw new CoreError(`${name} was refused: ${statusName(status)}`, status);
  }
}
