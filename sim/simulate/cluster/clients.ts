/**
 * The clients of a run. They make the planned calls, and check that the responses are linearizable. The order of the log is known,
 * so no search is needed: a call must take effect after everything that any client had seen when it began.
 */

import { InputError } from "../../../host/machine/inputs.js";
import { RaftError } from "../../../host/node/errors.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import type { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { Call } from "../calls.js";
import { differenceOfOutcomes } from "../checks/agreement.js";
import type { Finding } from "../checks/finding.js";
import type { Simulation } from "../options.js";
import { seal } from "./envelope.js";
import type { Completion, History } from "./history.js";
import type { ClientCall } from "./plan.js";

/** Time until a client tries again if no member is up, in ms. */
const PAUSE = 100;
/** One command in this many has an idempotency key, and is repeated on another member. */
const KEYED_CALLS = 8;

interface Attempt {
  /** The latest position in the history of commands that any client had seen when the call began. */
  readonly floor: number;
  readonly outcome: Outcome | undefined;
}

export class Clients {
  readonly responses: Completion[] = [];
  /** The member that each call went to. */
  readonly members = new Map<Call, number>();
  /** For each query, its most recent execution. */
  readonly latestResponses = new Map<Call, Completion>();
  /** Commands whose caller was told that they did not happen. */
  readonly #refused: Call[] = [];
  readonly #padding: Uint8Array;
  #open = 0;
  /** The latest position in the history of commands that any client has seen. */
  #seen = 0;

  /** `padding` is the number of extra bytes that each command carries; see `Plan.padding`. */
  constructor(
    private readonly simulation: Simulation,
    private readonly world: ReplicaWorld,
    private readonly history: History,
    private readonly report: (finding: Finding) => void,
    padding: number,
  ) {
    // Not zeros: a sector that a power failure has zeroed must differ.
    this.#padding = new Uint8Array(padding).fill(0xa5);
  }

  /** Describes the calls that still lack a response; undefined if there are none. */
  pending(): string | undefined {
    return this.#open === 0 ? undefined : `${this.#open} calls have no response`;
  }

  queried(response: Completion): void {
    this.responses.push(response);
    this.latestResponses.set(response.call, response);
  }

  /** Makes a planned call, and checks its response. Resolves with the outcome; undefined if there was no response. */
  async call(call: ClientCall): Promise<Outcome | undefined> {
    // A key that can expire would not always prevent a second effect.
    const isKeyed = call.kind === "command" && call.seed % KEYED_CALLS === 0 && this.simulation.keys === undefined;
    const key = isKeyed ? `simulated call ${call.id}` : undefined;
    this.#open++;
    const first = await this.#attempt(call, call.member, key);
    const repeat = key === undefined ? first : await this.#attempt(call, call.member + 1, key, first.floor);
    this.#open--;
    const isRefused = [first, repeat].every(({ outcome }) => raftErrorOf(outcome)?.definite === true);
    if (call.kind === "command" && isRefused) this.#refused.push(call);
    return repeat.outcome ?? first.outcome;
  }

  /** Sends a call to a member once. A retry passes the `floor` of the first attempt, whose outcome it gets. */
  async #attempt(call: Call, member: number, key: string | undefined, firstFloor?: number): Promise<Attempt> {
    const up = () => this.world.members.filter((host) => host.up !== undefined);
    while (up().length === 0) await this.world.sleep(PAUSE);
    const host = up()[member % up().length];
    const floor = firstFloor ?? this.#seen;
    // An older version may lack it.
    const submit = host?.up?.[call.kind === "command" ? "commands" : "queries"][call.name];
    if (host === undefined || submit === undefined) return { floor, outcome: undefined };
    if (!this.members.has(call)) this.members.set(call, host.id);
    const envelope = seal(call, call.input, call.kind === "command" ? this.#padding : undefined);
    const { machine, previous = machine } = this.simulation;
    const hasCaller = call.caller !== undefined && (host.isUpgraded ? machine : previous).caller !== undefined;
    const options = { ...(key !== undefined && { key }), ...(hasCaller && { caller: call.caller }) };
    const responded = submit(envelope, options).then(
      (result) => ({ result }),
      (error: unknown) => ({ error }),
    );
    const outcome = (await Promise.race([host.ended, responded])) ?? undefined;
    // During an upgrade, one member's schema may refuse what another has accepted.
    const isOfMachine =
      outcome !== undefined && !raftErrorOf(outcome) && !("error" in outcome && outcome.error instanceof InputError);
    if (isOfMachine) this.#responded(call, outcome, floor);
    return { floor, outcome };
  }

  /** Checks at the end of a run that no refused command has taken effect. */
  checkRefused(): void {
    const applied = this.#refused.find((call) => this.history.positionOf(call) !== undefined);
    if (applied !== undefined) this.#violate(applied, "took effect, although its caller was told that it did not");
  }

  #responded(call: Call, outcome: Outcome, floor: number): void {
    const response = this.latestResponses.get(call);
    const position = call.kind === "command" ? this.history.positionOf(call) : response?.position;
    const expected = call.kind === "command" ? this.history.commands[(position ?? 0) - 1]?.outcome : response?.outcome;
    if (position === undefined || expected === undefined) {
      // The active version may lack it.
      if ("result" in outcome) this.#violate(call, "has a result, and no member ran it");
      return;
    }
    if (position < floor + (call.kind === "command" ? 1 : 0))
      this.#violate(call, "took effect before a call that had ended when it began");
    // An error reaches a caller on the same member with all its fields.
    const isOther = "result" in expected ? differenceOfOutcomes(expected, outcome) !== undefined : "result" in outcome;
    if (isOther) this.#violate(call, "gave its caller another result than it had");
    this.#seen = Math.max(this.#seen, position);
  }

  #violate({ kind, name }: Call, what: string): void {
    this.report({ rule: "linearizability", text: `${kind} "${name}" ${what}.` });
  }
}

function raftErrorOf(outcome: Outcome | undefined): RaftError | undefined {
  return outcome !== undefined && "error" in outcome && outcome.error instanceof RaftError ? outcome.error : undefined;
}
