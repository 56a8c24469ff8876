/** The actions on a world's messages: on those on links, on delayed ones, and on messages that no node sent. */

import { Header } from "../../host/core/abi.js";
import { toText } from "../base/bytes.js";
import type { CoreState } from "../engines/core-under-test.js";
import { Action } from "./action.js";
import type { Cluster } from "./cluster.js";
import { damage } from "./faults/damage.js";
import { type Envelope, isOfThisVersion, kindOf, type Link } from "./network.js";
import type { SimNode } from "./sim-node.js";
import type { Step, Tap } from "./step.js";
import type { WorldCounts } from "./world-counts.js";

/** The name of the rule that a malformed message, or one of another version, does nothing. */
const ERRORS = "malformed messages are refused";

/** The parts of a world that the actions need, besides its nodes and its network. */
interface ActedOnWorld extends Cluster {
  readonly tap: Tap | null;
  readonly counts: WorldCounts;
  /** Reports each step to the listener. */
  note(step: Step): void;
}

export class MessageActions {
  constructor(readonly world: ActedOnWorld) {}

  /** Delivers the message at a position of a link; if the node is down, the message is lost. */
  deliver(link: Link, position: number): number {
    const { world } = this;
    if (world.tap !== null) this.#tell("DELIVER", link, position);
    if (position > 0) world.counts.overtakes++;
    const envelope = world.network.take(link, position);
    world.begin(Action.DELIVER, envelope.serial, envelope.to);
    const node = world.node(envelope.to);
    const status = isOfThisVersion(envelope) ? this.#receive(node, envelope) : this.#refuse(node, envelope);
    world.network.pool.release(envelope);
    return status;
  }

  /** Damages the message at a position of a link so that it must be refused, and delivers it; see damage.ts. */
  corrupt(link: Link, position: number, way: number, draw: number): number {
    const { counts, network, tap } = this.world;
    if (tap !== null) this.world.note({ do: "CORRUPT", ...nameOf(link.messages, position), way, draw });
    const envelope = network.take(link, position);
    this.world.begin(Action.CORRUPT, envelope.serial, envelope.to);
    damage(envelope, way, draw);
    const node = this.world.node(link.to);
    if (position > 0) counts.overtakes++;
    if (node.isUp) counts.damaged++;
    const status = this.#refuse(node, envelope);
    network.pool.release(envelope);
    return status;
  }

  /** Delivers a message that the test made. */
  inject(message: Uint8Array): number {
    const { network, tap } = this.world;
    if (tap !== null) this.world.note({ do: "INJECT", message: toText(message) });
    const bytes = new Uint8Array((message.length + 7) & ~7);
    bytes.set(message);
    const region = { bytes, words: new Int32Array(bytes.buffer) };
    const to = region.words[4] as number;
    const envelope = network.pool.fill(region.words[3] as number, to, region, 0, message.length, false);
    this.world.begin(Action.DELIVER, envelope.serial, to);
    const status = this.#receive(this.world.node(to), envelope);
    network.pool.release(envelope);
    return status;
  }

  drop(link: Link, position: number): void {
    const { counts, network, tap } = this.world;
    if (tap !== null) this.#tell("DROP", link, position);
    const envelope = network.take(link, position);
    this.world.begin(Action.DROP, envelope.serial, envelope.to);
    counts.dropped++;
    network.pool.release(envelope);
  }

  duplicate(link: Link, position: number): void {
    if (this.world.tap !== null) this.#tell("DUPLICATE", link, position);
    this.world.begin(Action.DUPLICATE, position, link.to);
    this.world.network.duplicate(link, position);
  }

  /** Takes a message off its link; it arrives once it is released. */
  holdUp(link: Link, position: number): Envelope {
    if (this.world.tap !== null) this.#tell("HOLD_UP", link, position);
    const envelope = this.world.network.holdUp(link, position);
    this.world.begin(Action.HOLD_UP, envelope.serial, envelope.to);
    return envelope;
  }

  /** Releases the delayed message at a position. */
  letGo(position: number): void {
    const { counts, network, tap } = this.world;
    if (tap !== null) this.world.note({ do: "LET_GO", ...nameOf(network.heldUp, position) });
    const envelope = network.letGo(position);
    this.world.begin(Action.LET_GO, envelope.serial, envelope.to);
    if (!this.isOld(envelope)) return;
    counts.arrivedInLaterTerm++;
    if (envelope.isCopy) counts.copiesInLaterTerm++;
  }

  /** Whether a message is from an earlier term than that of its receiver, which is running. */
  isOld(envelope: Envelope): boolean {
    const node = this.world.node(envelope.to);
    return node.isUp && termOf(envelope) < node.core.state.term;
  }

  #receive(node: SimNode, envelope: Envelope): number {
    if (!node.isUp) return 0;
    return this.world.done(node, node.receive(envelope));
  }

  /** Delivers a message that its receiver can recognize as invalid: it must change nothing. */
  #refuse(node: SimNode, envelope: Envelope): number {
    if (!node.isUp) return 0;
    const before: CoreState = { ...node.core.state };
    const status = node.receive(envelope);
    const { state } = node.core;
    if (status >= 0)
      this.world.report(ERRORS, `node ${node.id} takes a message that it should refuse, with status ${status}`);
    for (const field of Object.keys(before) as (keyof CoreState)[]) {
      if (state[field] === before[field]) continue;
      this.world.report(
        ERRORS,
        `node ${node.id} changes ${field} from ${before[field]} to ${state[field]} by what it refuses`,
      );
    }
    this.world.counts.refused++;
    return this.world.done(node, status);
  }

  /** Reports what happens to a message. If there is none at the position, the action itself reports that. */
  #tell(what: "DELIVER" | "DROP" | "DUPLICATE" | "HOLD_UP", link: Link, position: number): void {
    if (position < link.messages.length) this.world.note({ do: what, ...nameOf(link.messages, position) });
  }
}

/** The term in a message's header. */
function termOf({ words }: Envelope): number {
  const low = Header.term >> 2;
  return (words[low + 1] as number) * 2 ** 32 + ((words[low] as number) >>> 0);
}

/** Identifies the message at a position: by its link, its kind, and its position among those of both. */
function nameOf(messages: readonly Envelope[], position: number) {
  const envelope = messages[position];
  if (envelope === undefined) throw new RangeError(`there is no message ${position}`);
  const { from, nth, to } = envelope;
  const kind = kindOf(envelope);
  const isAlike = (other: Envelope) => other.from === from && other.to === to && kindOf(other) === kind;
  return { from, to, kind, nth, at: messages.slice(0, position).filter(isAlike).length };
}
