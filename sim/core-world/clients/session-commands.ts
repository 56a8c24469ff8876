/**
 * The commands of clients with sessions. To the linearizability checker, each is one operation, from its first
 * request to its first response.
 */

import type { Operation } from "../../checkers/history.js";
import { COMMAND_BYTES, WRITE } from "./register-command.js";

/** The lowest number of a command: far above those of clients without sessions. */
const FIRST_ID = 0x40000000;
/** The lowest number that a client with a session has in a history. */
const FIRST_CLIENT = 1000;

/** A command, from its first request to its response. */
export interface Command {
  readonly id: number;
  readonly client: number;
  readonly sequence: number;
  readonly key: number;
  readonly isWrite: boolean;
  readonly invoked: number;
  /** The event number at which the client learned the result, or gave up; null before that. */
  returned: number | null;
  /** The command's result; null if it is not known. */
  result: number | null;
}

export class SessionCommands {
  readonly #commands: Command[] = [];

  /** @param tick numbers the events that clients notice */
  constructor(readonly tick: () => number) {}

  /** @param enqueue takes the encoded command, and returns its sequence number */
  begin(call: Pick<Command, "client" | "key" | "isWrite">, enqueue: (bytes: Uint8Array) => number): Command {
    const id = FIRST_ID + this.#commands.length;
    const bytes = new Uint8Array(COMMAND_BYTES);
    const view = new DataView(bytes.buffer);
    view.setUint32(0, id, true);
    view.setUint32(4, call.key | (call.isWrite ? WRITE : 0), true);
    const sequence = enqueue(bytes);
    const command: Command = { id, ...call, sequence, invoked: this.tick(), returned: null, result: null };
    this.#commands.push(command);
    return command;
  }

  /** Ends a command with the result that its client learned, or with null if the client gave up. */
  end(command: Command, result: number | null): void {
    command.result = result;
    command.returned = this.tick();
  }

  /** The clients' observations, for the linearizability checker. */
  *history(): Generator<Operation> {
    for (const { client, id, invoked, isWrite, key, result, returned } of this.#commands) {
      const call = isWrite ? { kind: "write" as const, argument: `${id}` } : { kind: "read" as const };
      const what = { client: FIRST_CLIENT + client, key: `${key}`, invoked, ...call };
      if (result === null || returned === null) yield { ...what, outcome: "unknown", returned };
      else yield { ...what, outcome: "ok", returned, result: isWrite || result === 0 ? null : `${result}` };
    }
  }
}
