/** Turns the calls of commands into log entries. */

import { checkData, encodeData, encodeTransient } from "../../machine/codec.js";
import { OutcomeUnknownError } from "../../node/errors.js";
import { checkIdempotencyKey } from "../../session/envelope.js";
import {
  encodeClientCommand,
  encodeClientSession,
  encodeKeyedCommand,
  type KeySettings,
  type Ticket,
} from "../state/deduplication.js";
import { decodeEntry, type Entry, EntryKind, encodeEntry } from "../state/entry.js";
import { decodeOutcome, isData } from "../state/outcome.js";
import { type CommandOptions, checkCommandOptions } from "./command-options.js";
import { DELIVERY, type Delivery, type DeliveryOption, NO_ROOM_YET, noRoomError, SizeEstimate } from "./delivery.js";
import type { CallLimits, CallOptions } from "./limits.js";
import type { Submitter } from "./submitter.js";
import type { CheckedCall, Recall } from "./validation.js";

/** The key of the option that marks a command from a client of `connect`. An idempotency key takes precedence. */
export const TICKET = Symbol("ticket");

export interface RemoteOptions extends CommandOptions, DeliveryOption {
  readonly [TICKET]?: Ticket | undefined;
}

export class CommandEncoder {
  constructor(
    private readonly submitter: Submitter,
    private readonly limits: CallLimits,
    private readonly keys: KeySettings | undefined,
    private readonly storedResponse: (entry: Entry) => Uint8Array | undefined,
  ) {}

  /** The function that finds the outcome of a keyed command of this name, without the log. */
  recallOf(name: string): Recall<RemoteOptions> {
    return (given, { key, [DELIVERY]: delivery }, caller) => {
      if (typeof key !== "string" || checkIdempotencyKey(key) !== undefined || !isData(given)) return undefined;
      const body = encodeKeyedCommand(key, given, new Uint8Array(0));
      const entry = encodeEntry(EntryKind.KEYED_COMMAND, body, new TextEncoder().encode(name), caller);
      const response = this.storedResponse(decodeEntry(entry));
      const outcome = response && decodeOutcome(response);
      if (outcome === undefined || "error" in outcome || delivery === undefined) return outcome;
      return { result: packResult(name, outcome.result, delivery, new SizeEstimate()) };
    };
  }

  /** The function that submits the command of this name. */
  functionOf(name: string): CheckedCall<RemoteOptions> {
    const subject = `command "${name}"`;
    const nameBytes = new TextEncoder().encode(name);
    const estimate = new SizeEstimate();
    const encode = (input: unknown, options: RemoteOptions | undefined, given: unknown, caller?: Uint8Array) => {
      if (options?.key !== undefined) {
        const body = encodeKeyedCommand(options.key, given, encodeData(input), this.keys);
        return encodeEntry(EntryKind.KEYED_COMMAND, body, nameBytes, caller);
      }
      const ticket = options?.[TICKET];
      if (ticket === undefined) return encodeEntry(EntryKind.COMMAND, encodeTransient(input), nameBytes, caller);
      return encodeEntry(EntryKind.CLIENT_COMMAND, encodeClientCommand(ticket, encodeData(input)), nameBytes, caller);
    };
    return (input, options, given, caller) => {
      try {
        if (options !== undefined) checkCommandOptions(subject, options);
        checkData(input, subject, "input");
        if (options?.key !== undefined && given !== input) checkData(given, subject, "input");
        const entry = encode(input, options, given, caller);
        const delivery = options?.[DELIVERY];
        if (options !== undefined && delivery !== undefined)
          return this.#submitRemote(name, entry, options, delivery, estimate);
        return this.submitter.submit(name, entry, options, mayWait(options));
      } catch (error) {
        return Promise.reject(error);
      }
    };
  }

  /** Submits a command once there is room for its result. */
  async #submitRemote(
    name: string,
    entry: Uint8Array,
    options: RemoteOptions,
    delivery: Delivery,
    estimate: SizeEstimate,
  ): Promise<unknown> {
    const subject = `command "${name}"`;
    const pack = (result: unknown) => packResult(name, result, delivery, estimate);
    const room = delivery.reserve(estimate);
    if (room === true) return this.submitter.submit(name, entry, options, mayWait(options), pack);
    if (room !== false && mayWait(options)) {
      const waiting = this.limits.wait(room, options, entry.length, `${subject} did not run: ${NO_ROOM_YET}`);
      const [hasRoom, timeout] = await waiting;
      if (hasRoom) return this.submitter.submit(name, entry, { ...options, timeout }, true, pack);
    }
    // Otherwise an estimate that is too high would last for ever.
    if (room === false) estimate.record(0);
    delivery.release();
    throw noRoomError(subject);
  }

  /** Opens a client's session under a random id. Never open an id twice: the cluster may have dropped it meanwhile. */
  async openSession(session: number, options: CallOptions): Promise<void> {
    await this.submitter.submit(
      "connect",
      encodeEntry(EntryKind.CLIENT_SESSION, encodeClientSession(session)),
      options,
      false,
    );
  }
}

function packResult(name: string, result: unknown, delivery: Delivery, estimate: SizeEstimate): Uint8Array | string {
  const encoded = delivery.pack(result, estimate);
  if (encoded !== undefined) return encoded;
  throw new OutcomeUnknownError(
    `command "${name}" has taken effect, but this member has no memory left to return its result`,
  );
}

/** Whether a command may wait until all members have it. A client's must not hold up the others of its batch. */
function mayWait(options: RemoteOptions | undefined): boolean {
  return options?.[TICKET] === undefined;
}
