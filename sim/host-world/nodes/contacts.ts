/**
 * The time at which a process last heard from each sender. The reported age of its state (`RaftNode.staleness`) is
 * compared with that.
 */

import { Header, MemberRole, MessageKind } from "../../../host/core/abi.js";
import type { ConfigurationInfo } from "../../../host/core/configuration.js";

const FROM_LEADERS: readonly number[] = [MessageKind.APPEND, MessageKind.INSTALL_SNAPSHOT];
const MICROSECONDS = 1000;

export class Contacts {
  /** When the last message from a leader arrived, or this node was elected, in microseconds of virtual time. */
  #leader = Number.NEGATIVE_INFINITY;
  /** The term and configuration in which the node last led, and since when. */
  #led = { term: 0, configuration: 0, since: Number.NEGATIVE_INFINITY };
  /** When the last message from each sender arrived. */
  readonly #heard = new Map<number, number>();

  constructor(private readonly id: number) {}

  heard(message: Uint8Array, now: number): void {
    const view = new DataView(message.buffer, message.byteOffset, message.byteLength);
    if (FROM_LEADERS.includes(view.getUint8(Header.kind))) this.#leader = now;
    this.#heard.set(view.getUint32(Header.from, true), now);
  }

  /**
   * Notes that the node leads. If it has not led in this term before, a majority has just voted for it. The time starts
   * again with each membership change, which the index of the configuration identifies.
   */
  leads(term: number, configuration: number, now: number): void {
    const before = this.#led;
    if (term === before.term && configuration === before.configuration) return;
    if (term !== before.term) this.#leader = now;
    this.#led = { term, configuration, since: now };
  }

  /** ms since a message from a leader arrived, or this node was elected; Infinity if neither ever happened. */
  sinceLeader(now: number): number {
    return (now - this.#leader) / MICROSECONDS;
  }

  /** For a leader: ms within which it heard from a majority of the voters, including itself, or since it began to lead
   * them. */
  sinceMajority(now: number, { members }: ConfigurationInfo): number {
    const voters = members.filter(({ roles }) => (roles & MemberRole.VOTER) !== 0);
    const silences = voters
      .map(({ id }) => (id === this.id ? 0 : (now - (this.#heard.get(id) ?? Number.NEGATIVE_INFINITY)) / MICROSECONDS))
      .sort((a, b) => a - b);
    return Math.min(silences[Math.floor(silences.length / 2)] ?? 0, (now - this.#led.since) / MICROSECONDS);
  }
}
