/**
 * Gets commands applied exactly once. Each has a number in the session, and is sent until a member reports its outcome. One
 * batch is awaited at a time. It acknowledges the outcomes before it, so the cluster stores only those of the last
 * batch.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { yieldTick } from "../../base/runtime.js";
import { encodeData } from "../../machine/codec.js";
import { OutcomeUnknownError, StoppedError } from "../../node/errors.js";
import { type Admission, type CallLimits, type CallOptions, NotAppliedError } from "../../replica/calls/limits.js";
import { SMALL_BODY_BYTES } from "../uploads.js";
import { Attempts } from "./attempts.js";
import type { CommandLogin } from "./command-login.js";
import { type Endpoints, NameSearch } from "./endpoints.js";
import { errorOf, isConstant, isTransient, isUnknownName } from "./errors.js";
import { withinAttempt } from "./login.js";
import { type Batch, type Failure, MAX_BATCH_BYTES, MAX_BATCH_COMMANDS, Path, type Reply } from "./protocol.js";

/** How far a command's sequence number may be ahead of the oldest without an outcome. The cluster allows no more. */
const WINDOW = 4096;
/** The idle ms after which a client replaces its session, long before the cluster may drop it. */
const MAX_IDLE_MS = 600_000;

export interface Command {
  readonly name: string;
  readonly input: Uint8Array;
  readonly key: string | null;
  readonly login: CommandLogin | undefined;
  /** The call's whole time limit, in ms. */
  readonly timeout: number;
}

interface Pending extends Command {
  readonly sequence: number;
  readonly admission: Admission;
  readonly search: NameSearch;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The number of attempts that are in flight, or that ended without a definite response. */
  openAttempts: number;
}

export class ClientSession {
  /** Called when no command is pending any more. */
  onIdle = () => {};
  /** Whether the last request has failed, and its commands are sent again. */
  isRetrying = false;
  /** The commands without an outcome, in the order of their sequence numbers. */
  readonly #pending = new Set<Pending>();
  readonly #attempts: Attempts;
  readonly #closed = new AbortController();
  /** If the awaited batch is large, its commands without an outcome. The upload ends when all are given up. */
  #uploading: Set<Pending> | undefined;
  /** The logins that are being renewed. No batch is sent meanwhile, so that the commands keep their order. */
  readonly #renewals: Promise<void>[] = [];
  #session = 0;
  #sequence = 0;
  #idleSince = 0;
  #isSending = false;

  constructor(
    private readonly endpoints: Endpoints,
    private readonly limits: CallLimits,
  ) {
    this.#attempts = new Attempts(endpoints);
  }

  close(): void {
    this.#closed.abort();
    for (const pending of this.#pending) this.#giveUp(pending, new StoppedError("the client is closed"));
  }

  submit(command: Command, options: CallOptions | undefined): Promise<unknown> {
    const { input, login, name, timeout } = command;
    // Also after a refusal, so that the session becomes idle again.
    if (!this.#isSending) void this.#sendAll();
    return new Promise((resolve, reject) => {
      const admission = this.limits.admit(options, input.length, (reason, cause) => {
        const obstacle = login?.isPending === true ? "the option headers has not finished" : this.#attempts.obstacle;
        this.#giveUp(pending, new NotAppliedError(`${reason} without an outcome of "${name}" (${obstacle})`, cause));
      });
      const pending: Pending = {
        ...command,
        sequence: ++this.#sequence,
        admission,
        search: new NameSearch(this.endpoints, timeout),
        resolve,
        reject,
        openAttempts: 0,
      };
      this.#pending.add(pending);
      // Nothing has been sent, and another try might get the headers of a later user.
      login?.headers.catch((cause: unknown) => {
        const message = `command "${name}" did not run: the option headers has failed: ${reasonOf(cause)}`;
        this.#remove(pending)?.reject(new NotAppliedError(message, { cause }));
      });
    });
  }

  async #sendAll(): Promise<void> {
    const { runtime } = this.endpoints;
    this.#isSending = true;
    if (runtime.timeOfDay() - this.#idleSince > MAX_IDLE_MS) this.#session = 0;
    for (;;) {
      // The calls of one tick share a batch.
      await yieldTick(runtime);
      while (this.#renewals.length > 0) await this.#renewals.pop();
      const [first] = this.#pending;
      if (first === undefined) break;
      // This wait is no attempt, so the command certainly has had no effect if it ends meanwhile.
      if (first.login?.isPending === true) {
        await withinAttempt(this.endpoints, first.login.headers);
        continue;
      }
      const failure = await (this.#session === 0 ? this.#openSession() : this.#sendBatch());
      this.isRetrying = failure !== undefined;
      if (failure !== undefined) await this.#attempts.failed(failure, this.#closed.signal);
    }
    this.#attempts.abort();
    this.#idleSince = runtime.timeOfDay();
    this.#isSending = false;
    this.isRetrying = false;
    this.onIdle();
  }

  /** Opens a session. Returns the failure if another attempt is needed. */
  async #openSession(): Promise<Failure | undefined> {
    const { signal } = this.#closed;
    const [{ login } = {}] = this.#pending;
    const headers = () => login?.headers ?? this.endpoints.headers();
    const timeout = [...this.#pending].reduce((longest, each) => Math.max(longest, each.timeout), 0);
    const onReply = (reply: Reply) => {
      login?.learn(reply);
      if ("result" in reply) this.#session = reply.result as number;
      else if (isTransient(reply)) return;
      else
        for (const pending of this.#pending)
          if (pending.login?.id === login?.id)
            this.#refuse(pending, reply, errorOf({ ...reply, definite: true }) as Error);
      this.#attempts.abort();
    };
    const reply = await this.#attempts.send({
      path: Path.SESSIONS,
      body: new Uint8Array(0),
      headers,
      signal,
      timeout,
      onReply,
    });
    return this.#session === 0 && "error" in reply && isTransient(reply) ? reply : undefined;
  }

  /** Sends the next batch of commands. Returns the failure if another attempt is needed. */
  async #sendBatch(): Promise<Failure | undefined> {
    const sent = this.#nextBatch();
    const batch: Batch = {
      session: this.#session,
      lowest: sent[0]?.sequence ?? 0,
      commands: sent.map(({ input, key, name, sequence }) => [sequence, name, input, key]),
    };
    for (const pending of sent) pending.openAttempts++;
    const login = sent[0]?.login;
    const body = encodeData(login?.bodyOf(batch) ?? batch);
    // The body and the headers belong together, even if a late refusal renews the login.
    const headers = login?.headers;
    let received: { readonly failure: Failure | undefined } | undefined;
    if (body.length > SMALL_BODY_BYTES) this.#uploading = new Set(sent);
    const reply = await this.#attempts.send({
      path: Path.BATCH,
      body,
      headers: () => headers ?? this.endpoints.headers(),
      signal: this.#closed.signal,
      timeout: Math.max(...sent.map(({ timeout }) => timeout)),
      onReply: (each) => {
        received = { failure: this.#receiveAll(sent, each) };
      },
    });
    this.#uploading = undefined;
    return received === undefined ? (reply as Failure) : received.failure;
  }

  /** Takes the reply to a batch, which may be overdue. Returns the failure if another attempt is needed. */
  #receiveAll(sent: readonly Pending[], reply: Reply): Failure | undefined {
    const before = this.#pending.size;
    const replies = "result" in reply ? (reply.result as Reply[]) : sent.map(() => reply);
    const failures = sent.flatMap((pending, at) => this.#receive(pending, replies[at] as Reply) ?? []);
    if (failures.length < sent.length) this.#attempts.succeeded();
    if (this.#pending.size < before) this.#attempts.abort();
    if (failures.some(({ error }) => error === "session expired")) this.#dropSession();
    return failures.find(isUnknownName) ?? failures[0];
  }

  #nextBatch(): Pending[] {
    const batch: Pending[] = [];
    let bytes = 0;
    for (const pending of this.#pending) {
      const [first] = batch;
      bytes += pending.input.length;
      if (first !== undefined && (bytes > MAX_BATCH_BYTES || pending.sequence >= first.sequence + WINDOW)) break;
      if (first !== undefined && pending.login?.id !== first.login?.id) break;
      if (batch.push(pending) === MAX_BATCH_COMMANDS) break;
    }
    return batch;
  }

  #receive(pending: Pending, reply: Reply): Failure | undefined {
    pending.login?.learn(reply);
    if ("result" in reply) this.#remove(pending)?.resolve(reply.result);
    else if (reply.thrown !== undefined) this.#remove(pending)?.reject(errorOf(reply));
    else {
      if (reply.definite === true && !this.#mayHideEffect(reply)) pending.openAttempts--;
      if (pending.search.continuesAfter(reply) || isTransient(reply) || reply.error === "session expired") return reply;
      // The member advises a new key, with which the command could take effect twice.
      const mayBeOwnKey = reply.error === "key reused" && pending.openAttempts > 0;
      const message = mayBeOwnKey ? "its key is in use, perhaps by an earlier attempt of this call" : reply.message;
      const error = errorOf({ ...reply, message }) as Error;
      // The command may have changed the login, and a browser may have sent it again. A page still needs the status.
      if (this.endpoints.mayResend && !isConstant(reply)) Object.assign(error, { definite: false });
      this.#refuse(pending, reply, error);
    }
    return undefined;
  }

  /** Gives up a command that a member has refused, unless its caller has a new login. */
  #refuse(pending: Pending, refusal: Failure, error: Error & { readonly definite?: boolean }): void {
    const renewal = pending.login?.renewAfter(refusal)?.then((isRenewed) => {
      if (!isRenewed) this.#giveUp(pending, error);
      else if (error.definite === false) pending.openAttempts++;
    });
    if (renewal === undefined) this.#giveUp(pending, error);
    else this.#renewals.push(renewal);
  }

  /** Whether a refusal may be that of a browser's own second request, although its first one was accepted. */
  #mayHideEffect(failure: Failure): boolean {
    return this.endpoints.mayResend && isTransient(failure) && failure.error !== "unreachable";
  }

  /** Forgets the session, and fails each command without a key that may have been applied: it could apply twice. */
  #dropSession(): void {
    this.#session = 0;
    this.#attempts.abort();
    for (const pending of this.#pending) {
      if (pending.openAttempts > 0 && pending.key === null)
        this.#giveUp(pending, new Error("the cluster has dropped the client's session"));
    }
  }

  /** Rejects a pending command: with `cause` itself if the command certainly had no effect. */
  #giveUp(pending: Pending, cause: Error): void {
    const message = `command "${pending.name}" may or may not take effect: ${cause.message}`;
    this.#remove(pending)?.reject(
      pending.openAttempts === 0 ? cause : new OutcomeUnknownError(message, { cause: cause.cause }),
    );
  }

  /** Removes a command from the pending ones, and returns it; undefined if the call has ended before. */
  #remove(pending: Pending): Pending | undefined {
    if (!this.#pending.delete(pending)) return undefined;
    this.limits.release(pending.admission);
    if (this.#uploading?.delete(pending) === true && this.#uploading.size === 0) this.#attempts.abort();
    return pending;
  }
}
