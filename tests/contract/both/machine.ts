/** The state machine of all scripts: it stores every command, and is wrapped in sessions. */

import { type EntryPosition, SESSION_LIMITS, SessionMachine } from "../../../host/index.js";
import type { SessionResponse } from "../../../host/session/responses.js";
import type { SimMachine } from "../../../sim/core-world/machine.js";
import type { Region } from "../../../sim/engines/core-under-test.js";
import { Tape, TEXT_RESULTS } from "../../host/session/session-tape.js";

export type Reply = SessionResponse<string>;

export class ScriptMachine extends SessionMachine<string> {
  readonly #tape: Tape;

  constructor(tape = new Tape()) {
    super(tape, TEXT_RESULTS, SESSION_LIMITS);
    this.#tape = tape;
  }

  get commands(): readonly string[] {
    return this.#tape.applied;
  }
}

/** The state machine's response as text. */
export function describeResponse(response: Reply): string {
  switch (response.kind) {
    case "plain":
      return response.result;
    case "applied":
      return response.replayed ? `${response.result} again` : response.result;
    case "refused":
      return `refused: ${response.code}`;
    default:
      return `${response.session}`;
  }
}

/** The same machine in a simulated node; it also stores its responses. */
export class HostedMachine implements SimMachine {
  inner = new ScriptMachine();
  /** Answers since the last start, by index. */
  readonly #responses = new Map<number, { readonly term: number; readonly response: Reply }>();

  apply(index: number, term: number, memory: Region, offset: number, length: number): void {
    const position: EntryPosition = { index, term };
    const response = this.inner.apply(memory.bytes.slice(offset, offset + length), position);
    this.#responses.set(index, { term, response });
  }

  /** The response to the command of this term at an index; undefined if another one, or none, was applied there. */
  respond(index: number, term: number): Reply | undefined {
    const found = this.#responses.get(index);
    return found?.term === term ? found.response : undefined;
  }

  save(): Uint8Array {
    return Buffer.concat([...this.inner.snapshot()]);
  }

  load(state: Uint8Array): void {
    this.#responses.clear();
    this.inner = new ScriptMachine();
    if (state.length > 0) this.inner.restore(state);
  }
}
