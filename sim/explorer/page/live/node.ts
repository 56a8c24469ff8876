/** The client for the node that serves the page, with the user who has signed in. */

import * as v from "#included/valibot";
import { reasonOf } from "../../../../host/base/fs-errors.js";
import { toText } from "../../../base/bytes.js";

/** The time limit for a response, in ms. */
const TIMEOUT = 10_000;

const errorSchema = v.object({
  error: v.optional(v.string(), ""),
  message: v.string(),
  definite: v.optional(v.boolean(), false),
});

/** The node has refused a request, and the message says why. */
export class Refused extends Error {
  constructor(
    readonly status: number,
    /** The node's name for the error. */
    readonly reason: string,
    message: string,
    /** Whether the node promises that the request changed nothing. */
    readonly isDefinite = false,
  ) {
    super(message);
  }

  /** Whether the node knows the caller, and denies this request. */
  get isDenied(): boolean {
    return this.status === 403;
  }

  /** Whether signing in may help. It does not if a certificate is missing, which only the browser can show. */
  get asksForUser(): boolean {
    return (this.status === 401 || this.status === 403) && this.reason !== "no certificate";
  }
}

export interface Login {
  readonly name: string;
  readonly password: string;
}

/** The user who has signed in. The login is forgotten when the page is closed. */
let login: Login | null = null;

/** Sends all further requests as this user, or anonymously if it is null. */
export function speakAs(user: Login | null): void {
  login = user;
}

function headers(): Record<string, string> {
  if (login === null) return {};
  return { authorization: `Basic ${toText(new TextEncoder().encode(`${login.name}:${login.password}`))}` };
}

/** @param path relative, so that the page works where a proxy puts it
 * @throws {Refused} */
export async function ask(path: string, request: RequestInit = {}): Promise<unknown> {
  const timeout = AbortSignal.timeout(TIMEOUT);
  const signal = request.signal == null ? timeout : AbortSignal.any([timeout, request.signal]);
  const response = await fetch(path, { ...request, signal, headers: headers() });
  const body: unknown = await response.json().catch(() => undefined);
  if (response.ok) return body;
  const parsed = v.safeParse(errorSchema, body);
  if (!parsed.success) throw new Refused(response.status, "", `it answers ${response.status}`);
  const { definite, error, message } = parsed.output;
  throw new Refused(response.status, error, message, definite);
}

/** The pause before a request is repeated, in ms. */
const PAUSE = 1000;

/**
 * Asks until there is a response: a node may be away for a while.
 * @returns a function that stops the attempts
 */
export function retryUntilResponse<Reply>(
  question: () => Promise<Reply>,
  onResponse: (response: Reply) => void,
  onProblem: (error: unknown) => void,
): () => void {
  let timer = 0;
  let isOver = false;
  const go = () => {
    question().then(
      (response) => {
        if (!isOver) onResponse(response);
      },
      (error: unknown) => {
        if (isOver) return;
        timer = window.setTimeout(go, PAUSE);
        onProblem(error);
      },
    );
  };
  go();
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}

/** An error in words that follow a colon. */
export function describeError(error: unknown): string {
  if (error instanceof TypeError) return "it does not answer";
  if (error instanceof DOMException && error.name === "TimeoutError") return "it takes too long to answer";
  return reasonOf(error);
}
