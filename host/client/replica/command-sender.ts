/**
 * Gives the commands of each login a session of their own, so that one user's trouble does not hold up another. An idle
 * session passes to the next login, because opening one takes a log entry.
 */

import { StoppedError } from "../../node/errors.js";
import type { CommandOptions } from "../../replica/calls/command-options.js";
import type { CallLimits } from "../../replica/calls/limits.js";
import { ClientSession } from "./client-session.js";
import { CommandLogin } from "./command-login.js";
import type { Endpoints } from "./endpoints.js";
import { withinAttempt } from "./login.js";

/**
 * The most sessions, and so the most batches in flight. Further logins share them. Otherwise a header that differs for
 * each call, such as a request id, would open a connection and a session for each pending command.
 */
export const MAX_SESSIONS = 64;

export class CommandSender {
  /** The sessions with pending commands, by the id of their login. */
  readonly #busy = new Map<unknown, ClientSession>();
  readonly #idle: ClientSession[] = [];
  readonly #callerIds = new Map<unknown, string>();
  /** The number of commands that have gone to the session of another login. */
  #shared = 0;

  /**
   * @param timeout the default time limit of calls, in ms
   * @param signal aborted when the client is closed
   */
  constructor(
    private readonly endpoints: Endpoints,
    private readonly limits: CallLimits,
    private readonly timeout: number,
    private readonly signal: AbortSignal,
  ) {
    signal.addEventListener("abort", () => {
      for (const session of this.#busy.values()) session.close();
    });
  }

  submit(name: string, input: Uint8Array, options: CommandOptions | undefined): Promise<unknown> {
    const { endpoints } = this;
    const login = endpoints.hasChangingLogin ? new CommandLogin(endpoints, this.#callerIds) : undefined;
    const command = { name, input, login, key: options?.key ?? null, timeout: options?.timeout ?? this.timeout };
    if (login === undefined || !endpoints.hasManyLogins) return this.#sessionOf(undefined).submit(command, options);
    const effect = `command "${name}" did not run: the option headers has not finished`;
    const identified = withinAttempt(endpoints, login.headers);
    return this.limits.wait(identified, options, input.length, effect).then(([, timeout]) => {
      if (this.signal.aborted) throw new StoppedError("the client is closed");
      return this.#sessionOf(login.id).submit(command, { signal: options?.signal, timeout });
    });
  }

  #sessionOf(id: unknown): ClientSession {
    const known = this.#busy.get(id);
    if (known !== undefined) return known;
    if (this.#busy.size === MAX_SESSIONS) return this.#nextShared();
    const session = this.#idle.pop() ?? new ClientSession(this.endpoints, this.limits);
    this.#busy.set(id, session);
    session.onIdle = () => {
      this.#busy.delete(id);
      this.#idle.push(session);
    };
    return session;
  }

  /** Takes the busy sessions in turn, except those whose trouble the others do not have. */
  #nextShared(): ClientSession {
    const all = [...this.#busy.values()];
    const sound = all.filter(({ isRetrying }) => !isRetrying);
    const candidates = sound.length > 0 ? sound : all;
    return candidates[this.#shared++ % candidates.length] as ClientSession;
  }
}
