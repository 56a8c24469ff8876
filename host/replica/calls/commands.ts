/** Turns the calls of commands into log entries. */

import { checkData, encodeData, encodeTransient } from "../../machine/codec.js";
import {
  encodeClientCommand,
  encodeClientSession,
  encodeKeyedCommand,
  type KeySettings,
  type Ticket,
} from "../state/deduplication.js";
import { EntryKind, encodeEntry } from "../state/entry.js";
import { type CommandOptions, checkCommandOptions } from "./command-options.js";
import type { CallOptions } from "./limits.js";
import type { Submitter } from "./submitter.js";
import type { CheckedCaller } from "./validation.js";

/** The option of a command that comes from a client of `connect`. A key takes precedence over it. */
export const TICKET = Symbol("ticket");

export interface RemoteOptions extends CommandOptions {
  readonly [TICKET]?: Ticket;
}

export class CommandEncoder {
  constructor(
    private readonly submitter: Submitter,
    private readonly keys: KeySettings | undefined,
  ) {}

  /** The function that submits the command of this name. */
  caller(name: string): CheckedCaller<RemoteOptions> {
    const subject = `command "${name}"`;
    const nameBytes = new TextEncoder().encode(name);
    const encode = (input: unknown, options: RemoteOptions | undefined, given: unknown) => {
      if (options?.key !== undefined) {
        const body = encodeKeyedCommand(options.key, given, encodeData(input), this.keys);
        return encodeEntry(EntryKind.KEYED_COMMAND, body, nameBytes);
      }
      const ticket = options?.[TICKET];
      if (ticket === undefined) return encodeEntry(EntryKind.COMMAND, encodeTransient(input), nameBytes);
      return encodeEntry(EntryKind.CLIENT_COMMAND, encodeClientCommand(ticket, encodeData(input)), nameBytes);
    };
    return (input, options, given) => {
      try {
        if (options !== undefined) checkCommandOptions(subject, options);
        checkData(input, subject, "input");
        if (options?.key !== undefined && given !== input) checkData(given, subject, "input");
        // A client's command must not hold up the others of its batch.
        return this.submitter.submit(name, encode(input, options, given), options, options?.[TICKET] === undefined);
      } catch (error) {
        return Promise.reject(error);
      }
    };
  }

  /** @param session a random id. It must never be opened again, because the cluster may have dropped it meanwhile */
  async openSession(session: number, options: CallOptions): Promise<void> {
    await this.submitter.submit(
      "connect",
      encodeEntry(EntryKind.CLIENT_SESSION, encodeClientSession(session)),
      options,
      false,
    );
  }
}
