/** What a node's error or silence means: whether the request may have been done, and whether to send it again. */

import * as v from "#included/valibot";
import { codeOf, reasonOf } from "../base/fs-errors.js";
import { UsageError } from "../base/usage-error.js";
import { type ErrorBody, errorSchema, MISDIRECTED } from "./admin-body.js";
import { SilenceError, UnsentError } from "./node-transport.js";

const TOO_MANY_REQUESTS = 429;
const NOT_IMPLEMENTED = 501;
const UNAVAILABLE = 503;
const OUTCOME_UNKNOWN = 504;
/** The statuses for a missing login and a missing permission. */
const DENIED: readonly number[] = [401, 403];
/** Matches the error codes for certificates that no trusted authority has signed. */
const STRANGE_AUTHORITY = /^(UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|(DEPTH_ZERO_)?SELF_SIGNED|CERT_SIGNATURE_FAILURE)/;
/** A node's error text for clients that do not log in. */
const NOBODY = "this cluster has users: say who you are";

/** The error body of etcd's API. */
const etcdErrorSchema = v.pipe(
  v.object({ code: v.number(), message: v.string(), reason: v.optional(v.string()) }),
  v.transform(({ message, reason }): ErrorBody => {
    return { error: "refused", message: reason ?? message.replace(/^etcdserver: /, ""), definite: false };
  }),
);
const anyErrorSchema = v.union([errorSchema, etcdErrorSchema]);

export interface Refused {
  readonly kind: "refused";
  readonly status: number;
  readonly body: ErrorBody;
  /** Whether the same request may succeed a little later. */
  readonly mayPass: boolean;
}

/** No node has responded. */
export interface Silent {
  readonly kind: "silent";
  readonly reason: string;
  /** Each node's address, and the result of asking it. */
  readonly problems: readonly string[];
  /** Whether nothing listens at any of the addresses. */
  readonly isNobodyThere: boolean;
  /** Whether a node has used up its time. */
  readonly isTimedOut: boolean;
  /** Whether a request that must not be repeated has reached a node. */
  readonly mayBeDone: boolean;
}

export type Reply<Body = unknown> = { readonly kind: "done"; readonly body: Body } | Refused | Silent;

/** A failed request to one node. */
export interface Failure {
  /** The node's address. */
  readonly node: string;
  readonly problem: string;
  /** Where to send the request now: nowhere, to another node, or also to this node a little later. */
  readonly next: "nobody" | "another" | "later";
  /** The node's error response, if it gave one. */
  readonly refused?: Refused;
  /** The connection's error, if there was no response. */
  readonly cause?: unknown;
  readonly isRateLimited?: boolean;
}

export interface RequestTraits {
  /** Whether the request may be sent again although it may have taken effect. */
  readonly isRepeatable: boolean;
  /** Whether the node serves it by itself, so that its errors say nothing about other nodes. */
  readonly isLocal: boolean;
}

/** Judges a request that got no whole response. */
export function judgeError(node: string, error: unknown, { isRepeatable }: RequestTraits): Failure {
  if (error instanceof UnsentError) return { node, problem: describe(error), next: "another", cause: error.cause };
  return { node, problem: describe(error), next: isRepeatable ? "later" : "nobody", cause: error };
}

/** Judges a response with an error status. */
export function judgeResponse(node: string, status: number, json: unknown, traits: RequestTraits): Failure {
  const isRateLimited = status === TOO_MANY_REQUESTS;
  const parsed = v.safeParse(anyErrorSchema, json);
  if (!parsed.success) {
    // A proxy may have passed the request on before it failed.
    const mayBeDone = status >= 500 && !traits.isRepeatable;
    const next = isRateLimited ? "later" : mayBeDone ? "nobody" : "another";
    return { node, problem: `HTTP status ${status}, and not from a metalraft node`, next, isRateLimited };
  }
  const body = parsed.output;
  if (status === MISDIRECTED) return { node, problem: body.message, next: "later" };
  const next = nextAfter(status, body, traits);
  const refused = { kind: "refused", status, body, mayPass: next === "later" } as const;
  return { node, problem: body.message, next, refused, isRateLimited };
}

function nextAfter(status: number, { definite }: ErrorBody, { isLocal, isRepeatable }: RequestTraits): Failure["next"] {
  if (status === TOO_MANY_REQUESTS) return "later";
  // A node that was removed or cut off knows no leader, but another one may.
  if (status === UNAVAILABLE && (definite || isRepeatable)) return "later";
  if (status === OUTCOME_UNKNOWN && !definite && isRepeatable) return "later";
  return status === NOT_IMPLEMENTED || (isLocal && isRepeatable && !DENIED.includes(status)) ? "another" : "nobody";
}

/** The reply after these failures. A final failure outranks the others, and an error response outranks silence. */
export function replyAfter(failures: readonly Failure[], advice: string): Refused | Silent {
  const final = failures.find(({ next }) => next === "nobody");
  const refused = (final ?? failures.find((failure) => failure.refused !== undefined))?.refused;
  if (refused !== undefined) return refused;
  const problems = failures.map(({ node, problem }) => `${node}: ${problem}`);
  return {
    kind: "silent",
    reason: `no node answers (${problems.join("; ") || "no time was left"}): ${advice}`,
    problems,
    isNobodyThere: failures.every(({ cause }) => codeOf(cause) === "ECONNREFUSED"),
    isTimedOut: failures.some(({ cause }) => cause instanceof SilenceError),
    mayBeDone: final !== undefined,
  };
}

/** Why a node gave no response. OpenSSL's error texts are not meant for users. */
function describe(error: unknown): string {
  const code = codeOf(error instanceof UnsentError ? error.cause : error) ?? "";
  if (code === "EPROTO")
    return "it refuses TLS, as nodes without certificates do: leave out https://, the secret, --certs and --ca";
  if (STRANGE_AUTHORITY.test(code))
    return "it has another secret, or its certificate is of an authority that --certs or --ca does not name";
  return reasonOf(error);
}

/** The error that ends a command without a usable response. */
export function failureOf(reply: Refused | Silent): UsageError {
  if (reply.kind === "silent") return new UsageError(reply.reason, "no answer");
  const { error, message } = reply.body;
  return new UsageError(message === NOBODY ? `${message} with --user NAME` : message, error);
}

/** Parses a body as JSON; undefined if it is malformed. */
export function jsonIn(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}

/**
 * Checks the JSON of a response.
 * @throws {UsageError} if it has another format, because another program answers there
 */
export function parseBody<Output>(schema: v.GenericSchema<unknown, Output>, body: unknown): Output {
  const result = v.safeParse(schema, body);
  if (result.success) return result.output;
  throw new UsageError(
    `the answer is not that of a metalraft node (${result.issues[0].message}): is it another program?`,
  );
}
