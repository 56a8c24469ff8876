/**
 * The clients of a run. They make the planned calls, and check that the responses are linearizable. The order of the log is known,
 * so no search is needed: a call must take effect after everything that any client had seen when it began.
 */

import { RaftError } from "../../../host/node/errors.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import type { ReplicaWorld } from "../../host-world/replicas/replica-world.js";
import type { Call } from "../calls.js";
import { differenceOfOutcomes } from "../checks/agreement.js";
import type { Finding } from "../checks/finding.js";
import { seal } from "./envelope.js";
import type { Completion, History } from "./history.js";
import type { ClientCall } from "./plan.js";

/** Time until a client tries again if no member is up, in ms. */
const PAUSE = 100;

export class Clients {
  readonly responses: Completion[] = [];
  /** The member that each call went to. */
  readonly members = new Map<Call, number>();
  /** The last time that each query ran. */
  readonly latestResponses = new Map<Call, Completion>();
  /** Commands whose caller was told that they did not happen. */
  readonly #refused: Call[] = [];
  readonly #padding: Uint8Array;
  #open = 0;
  /** The latest position that a client has seen. */
  #seen = 0;

  /** @param padding see `Plan.padding` */
  constructor(
    private readonly world: ReplicaWorld,
    private readonly history: History,
    private readonly report: (finding: Finding) => void,
    padding: number,
  ) {
    // Not zeros: a sector that a power failure has zeroed must differ.
    this.#padding = new Uint8Array(padding).fill(0xa5);
  }

  /** The call that the clients still wait for. */
  pending(): string | undefined {
    return this.#open === 0 ? undefined : `${this.#open} calls have no response`;
  }

  queried(response: Completion): void {
    this.responses.push(response);
    this.latestResponses.set(response.call, response);
  }

  /** @returns undefined if there was no response */
  async call(call: ClientCall): Promise<Outcome | undefined> {
    let outcome: Outcome | undefined;
    const up = () => this.world.members.filter((host) => host.up !== undefined);
    this.#open++;
    while (up().length === 0) await this.world.sleep(PAUSE);
    const host = up()[call.member % up().length];
    // An older version may lack it.
    const caller = host?.up?.[call.kind === "command" ? "commands" : "queries"][call.name];
    if (host !== undefined && caller !== undefined) {
      const floor = this.#seen;
      this.members.set(call, host.id);
      const envelope = seal(call, call.input, call.kind === "command" ? this.#padding : undefined);
      const responded = caller(envelope).then(
        (result) => ({ result }),
        (error: unknown) => ({ error }),
      );
      outcome = (await Promise.race([host.ended, responded])) ?? undefined;
      if (outcome !== undefined) this.#responded(call, outcome, floor);
    }
    this.#open--;
    return outcome;
  }

  /** At the end of a run, no refused command may have taken effect. */
  checkRefused(): void {
    const applied = this.#refused.find((call) => this.history.positionOf(call) !== undefined);
    if (applied !== undefined) this.#violate(applied, "took effect, although its caller was told that it did not");
  }

  #responded(call: Call, outcome: Outcome, floor: number): void {
    if ("error" in outcome && outcome.error instanceof RaftError) {
      if (call.kind === "command" && outcome.error.definite) this.#refused.push(call);
      return;
    }
    const response = this.latestResponses.get(call);
    const position = call.kind === "command" ? this.history.positionOf(call) : response?.position;
    const expected = call.kind === "command" ? this.history.commands[(position ?? 0) - 1]?.outcome : response?.outcome;
    if (position === undefined || expected === undefined) {
      // The active version may lack it, or its schema has refused the input.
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
