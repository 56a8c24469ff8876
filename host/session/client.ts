/**
 * A client's side of a session: assigns sequence numbers to commands, and tracks which answers have arrived. It sends
 * nothing. You may encode and propose a command again, on any node, until its response arrives.
 */

import { expectWhole } from "../base/checks.js";
import { encodeEnvelope } from "./envelope.js";

/**
 * A client's side of a session.
 * @example
 * const session = new ClientSession(id);
 * const sequence = session.begin();
 * await node.propose(session.encode(sequence, command, clock.now())); // may be repeated
 * session.end(sequence);
 */
export class ClientSession {
  #next = 1;
  /** Sequence numbers without a response, in rising order. */
  readonly #open = new Set<number>();

  /** @param id the response to the registration. */
  constructor(readonly id: number) {
    expectWhole("the session's id", id, 1, Number.MAX_SAFE_INTEGER);
  }

  /** The lowest sequence number without a response. */
  get lowest(): number {
    for (const sequence of this.#open) return sequence;
    return this.#next;
  }

  /** Returns the sequence number for a new command. */
  begin(): number {
    const sequence = this.#next++;
    this.#open.add(sequence);
    return sequence;
  }

  /** The response to this sequence number has arrived, or the client gave up for good: it will not ask again. */
  end(sequence: number): void {
    this.#open.delete(sequence);
  }

  /**
   * Encodes a command for the log; `time` is log time in ms.
   * @throws {RangeError} if the sequence number is not open
   */
  encode(sequence: number, command: Uint8Array, time: number): Uint8Array {
    if (!this.#open.has(sequence)) throw new RangeError(`sequence ${sequence} is not open: begin() gives one`);
    return encodeEnvelope({ kind: "command", time, session: this.id, sequence, lowest: this.lowest, command });
  }

  /** Keeps a session from expiring when there are no commands. */
  keepAlive(time: number): Uint8Array {
    return encodeEnvelope({ kind: "keepAlive", time, session: this.id, lowest: this.lowest });
  }

  /** Ends the session: later commands in it will be refused. */
  close(time: number): Uint8Array {
    return encodeEnvelope({ kind: "close", time, session: this.id });
  }
}
