/** The client for the node that serves the page, with the user who has signed in. */

import * as v from "#included/valibot";
import { reasonOf } from "../../../../host/base/fs-errors.js";
import { toText } from "../../../base/bytes.js";

/** ms after which a response is no longer waited for. */
const TIMEOUT = 10_000;

const errorSchema = v.object({
  error: v.optional(v.string(), ""),
  message: v.string(),
  definite: v.optional(v.boolean(), false),
});

/** The node does not do it; its message says why. */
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

  /** Whether it knows who asks, and does not allow them this. */
  get isDenied(): boolean {
    return this.status === 403;
  }

  /** Whether it may do it for somebody who signs in. Certificates are not shown by the page, but by the browser. */
  get asksForUser(): boolean {
    return (this.status === 401 || this.status === 403) && this.reason !== "no certificate";
  }
}

export interface Login {
  readonly name: string;
  readonly password: string;
}

/** Forgotten when the page is closed. */
let login: Login | null = null;

/** From now on requests come from this user; from nobody if it is null. */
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

/** ms until a question is asked again. */
const PAUSE = 1000;

/**
 * Asks until there is a response: a node may be away for a while.
 * @returns what ends it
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
