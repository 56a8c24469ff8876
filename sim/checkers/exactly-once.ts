/**
 * Exactly once (thesis 6.3): a command of a session is applied at one position of the log, however often the log
 * contains it, and each repetition gets the first response. The checker observes the state machines: for every entry on
 * every node, whether the command reached the machine inside the sessions, and what was answered.
 *
 * A node that restarts applies the same positions again, and must get the same results as the others. So a node that
 * has lost its sessions, for example in a snapshot, is found when it applies what others have applied.
 */

import type { SessionResponse } from "../../host/session/responses.js";
import type { Report } from "../base/violation.js";

const RULE = "exactly once";

/** A command, as its client numbers it. */
export interface CommandName {
  readonly session: number;
  readonly sequence: number;
}

/** The result of applying an entry of the log. */
interface Outcome {
  readonly executed: boolean;
  readonly response: string;
}

/** The one position at which a command was applied. */
interface Execution {
  readonly index: number;
  readonly result: number;
}

export class ExactlyOnce {
  /** Results of the entries that contain a command of a session, by index. */
  readonly #outcomes = new Map<number, Outcome>();
  readonly #executions = new Map<string, Execution>();

  constructor(readonly report: Report) {}

  /** Checks a node's result for a command's entry. `executed` says whether the machine inside the sessions got it. */
  takes(node: number, index: number, command: CommandName, executed: boolean, response: SessionResponse<number>): void {
    const told = describe(response);
    const known = this.#outcomes.get(index);
    if (known === undefined) this.#outcomes.set(index, { executed, response: told });
    else if (known.executed !== executed || known.response !== told) {
      const others = `others ${describeOutcome(known)}`;
      this.report(RULE, `node ${node} ${describeOutcome({ executed, response: told })} at ${index}, and ${others}`);
    }
    if (executed) this.#executes(node, index, command, response);
    else if (response.kind === "applied") this.#repeats(node, command, response.result);
  }

  /** Checks the result that a client received for a command. */
  acknowledged(command: CommandName, result: number): void {
    const execution = this.#executions.get(nameOf(command));
    if (execution?.result === result) return;
    const was = execution === undefined ? "nobody applied it" : `it came to ${execution.result}`;
    this.report(RULE, `${describeCommand(command)} is answered with ${result}, and ${was}`);
  }

  #executes(node: number, index: number, command: CommandName, response: SessionResponse<number>): void {
    if (response.kind !== "applied" || response.replayed) {
      this.report(RULE, `node ${node} applies ${describeCommand(command)} and answers ${describe(response)}`);
    }
    const name = nameOf(command);
    const known = this.#executions.get(name);
    if (known === undefined) this.#executions.set(name, { index, result: response.result });
    else if (known.index !== index) {
      this.report(RULE, `node ${node} applies ${describeCommand(command)} at ${index}, and it was at ${known.index}`);
    }
  }

  #repeats(node: number, command: CommandName, result: number): void {
    const known = this.#executions.get(nameOf(command));
    if (known?.result === result) return;
    const was = known === undefined ? "it was never applied" : `it came to ${known.result} at ${known.index}`;
    this.report(RULE, `node ${node} answers ${describeCommand(command)} with ${result} again, and ${was}`);
  }
}

function nameOf({ sequence, session }: CommandName): string {
  return `${session}/${sequence}`;
}

function describeCommand({ sequence, session }: CommandName): string {
  return `sequence ${sequence} of session ${session}`;
}

function describe(response: SessionResponse<number>): string {
  if (response.kind === "refused") return response.code;
  return "result" in response ? `${response.result}` : response.kind;
}

function describeOutcome({ response, executed }: Outcome): string {
  return `${executed ? "applies the command" : "does not apply the command"} and answers ${response}`;
}
