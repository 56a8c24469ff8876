/**
 * Membership changes in progress: passes configurations to the core, and reports when they are complete. A change is
 * complete when it is committed. If it goes through a joint configuration or asks for a promotion, it is complete when
 * the following configuration is committed.
 */

import { isInstance } from "../../base/realms.js";
import { StatusCode } from "../../core/abi.js";
import {
  type ConfigurationInfo,
  decodeConfiguration,
  encodeConfiguration,
  type MemberInfo,
} from "../../core/configuration.js";
import type { NodeContext } from "../context.js";
import { BadConfigurationError, LostError, OutcomeUnknownError, type RaftError, StoppedError } from "../errors.js";
import type { CommittedLog } from "../proposals/proposal-outcome.js";
import { EVENT_LOOP, type Runtime } from "../runtime.js";
import { errorOf } from "../status-errors.js";
import { type ChangePlan, isVoter } from "./change-plan.js";

/** The condition that completes a change, besides its own commit. */
type Completion = (configuration: ConfigurationInfo) => boolean;

interface Waiting {
  /** The position of the change in the log. */
  readonly index: number;
  readonly term: number;
  readonly isComplete: Completion;
  /** Whether the change's entry is known to be committed. */
  committed: boolean;
  readonly resolve: () => void;
  readonly reject: (error: RaftError) => void;
  /** Cancels the time limit. */
  readonly cancel: () => void;
}

export class Changes {
  readonly #context: NodeContext;
  readonly #log: Pick<CommittedLog, "outcomeOf">;
  readonly #runtime: Runtime;
  readonly #waiting = new Set<Waiting>();

  constructor(context: NodeContext, log: Pick<CommittedLog, "outcomeOf">, runtime: Runtime = EVENT_LOOP) {
    this.#context = context;
    this.#log = log;
    this.#runtime = runtime;
  }

  /** The configuration in effect. */
  get configuration(): ConfigurationInfo {
    const { configuration } = this.#context.core;
    return configuration.length === 0
      ? { members: [], joint: false, autoLeave: false }
      : decodeConfiguration(configuration);
  }

  /** Whether the configuration in effect is not committed yet. */
  get isPending(): boolean {
    const { core } = this.#context;
    return core.configurationIndex > core.commit;
  }

  /** Appends a configuration to the log; resolves with its index when it is committed and complete. */
  async submit({ flags, members }: ChangePlan, timeout: number, promoted?: number, force = false): Promise<number> {
    const configuration = encode(members, flags);
    const { core } = this.#context;
    const status = this.#context.input(() => core.reconfigure(configuration, force));
    if (status === undefined) throw new StoppedError();
    if (status !== StatusCode.OK) throw errorOf(status, core, members);
    const index = core.configurationIndex;
    await this.#completion(timeout, promoted === undefined ? () => true : (info) => hasPromoted(info, promoted));
    return index;
  }

  /** After a flush: settles the changes whose outcome is known. */
  settle(): void {
    if (this.#waiting.size === 0) return;
    for (const waiting of [...this.#waiting]) this.#look(waiting);
  }

  abandon(error: RaftError): void {
    for (const waiting of [...this.#waiting]) this.#reject(waiting, error);
  }

  #completion(timeout: number, isComplete: Completion): Promise<void> {
    const { configurationIndex: index, term } = this.#context.core;
    return new Promise((resolve, reject) => {
      const cancel = this.#runtime.after(timeout, () => {
        const reason = `the membership change was not complete within ${timeout} ms: it may or may not complete later`;
        this.#reject(waiting, new OutcomeUnknownError(reason));
      });
      const waiting: Waiting = { index, term, isComplete, committed: false, resolve, reject, cancel };
      this.#waiting.add(waiting);
    });
  }

  #look(waiting: Waiting): void {
    const outcome = waiting.committed ? "committed" : this.#log.outcomeOf(waiting);
    if (outcome === "open") return;
    if (outcome !== "committed") {
      const unknown = "a snapshot replaced the log entry of the membership change: it may or may not have taken effect";
      this.#reject(waiting, outcome === "lost" ? new LostError() : new OutcomeUnknownError(unknown));
      return;
    }
    waiting.committed = true;
    const { configuration } = this;
    if (configuration.joint || this.isPending || !waiting.isComplete(configuration)) return;
    this.#end(waiting);
    waiting.resolve();
  }

  #reject(waiting: Waiting, error: RaftError): void {
    this.#end(waiting);
    waiting.reject(error);
  }

  #end(waiting: Waiting): void {
    waiting.cancel();
    this.#waiting.delete(waiting);
  }
}

/** Whether a learner became a voter. If it is gone, it never will, so there is nothing to wait for either. */
function hasPromoted({ members }: ConfigurationInfo, id: number): boolean {
  const member = members.find((each) => each.id === id);
  return member === undefined || isVoter(member);
}

function encode(members: readonly MemberInfo[], flags: number): Uint8Array {
  try {
    return encodeConfiguration(members, flags);
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error;
    throw new BadConfigurationError(error.message);
  }
}
