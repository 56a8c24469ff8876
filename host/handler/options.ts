/** The options that `callHandler` and `serveReplica` share, and their checks. */

import { expectFunction, kindOf } from "../base/checks.js";

/**
 * The call to be authorized. A live query has the kind "query".
 *
 * `context` is your framework's request object: the first argument of `handler.node`, or the second of `handler`. With
 * `serveReplica`, there is no context.
 * @example authorize: (_, { context }: RequestedCall<express.Request>) => context.session.user
 */
export type RequestedCall<Context = unknown> = {
  readonly kind: "command" | "query";
  readonly name: string;
  readonly context?: Context;
} & (undefined extends Context ? unknown : { readonly context: Context });

/**
 * Authorizes a call, based on its request's URL and headers, or on its context. It must not read the body.
 * @returns the caller; `true` to allow the call without a caller; `false` to refuse it with 403; `undefined` to refuse it with 401
 */
export type Authorize<Caller = unknown, Context = unknown> = (
  request: Request,
  call: RequestedCall<Context>,
) => Authorization<Caller> | PromiseLike<Authorization<Caller>>;

type Authorization<Caller> = Caller | boolean | "" | null | undefined;

/** The options of `callHandler`: the calls that it serves, their path, and who may make them. */
export interface CallHandlerOptions<Caller = unknown, Context = unknown> {
  /** The commands and queries to serve: their names, or true for all but those of outboxes. */
  readonly calls: true | readonly string[];
  /** The whole path before `/v1`, such as "/api". Without it, calls are served below any path. */
  readonly prefix?: string | undefined;
  /** Authorizes each call, and identifies its caller. For a public API, write `() => true`. */
  readonly authorize: Authorize<Caller, Context>;
  /** The other origins whose web pages may make calls, such as "https://shop.example.org". With "*" all may, but without cookies. */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Sends the message and fields of every error, and not only of those with `expose: true`. For trusted callers only. */
  readonly exposeErrors?: boolean | undefined;
}

/** The options that both adapters have. A port may have credentials of its own in place of `authorize`. */
export interface CallSettings extends Omit<CallHandlerOptions, "authorize" | "prefix"> {
  readonly authorize?: Authorize | undefined;
}

/** Lets TypeScript infer the context from the parameter of `authorize`, while the caller's type comes from the machine alone. */
export type ContextSource<Context> = {
  readonly authorize?: ((request: Request, call: RequestedCall<Context>) => unknown) | undefined;
};

/**
 * Refuses a name in `calls` that is neither among the commands `C` nor among the queries `Q`. A list of the type `string[]` is checked
 * only when the program runs.
 */
export type KnownCalls<Name extends string, C, Q> = CallList<Name> &
  NoInfer<string extends Name ? unknown : CallList<keyof C | keyof Q>>;
type CallList<Name> = { readonly calls?: boolean | readonly Name[] | undefined };

/**
 * Checks the options of `callHandler`.
 * @param known the names of the machine's commands and queries
 * @throws {TypeError}
 */
export function checkHandlerOptions(options: CallSettings, known: readonly string[]): void {
  const { allowedOrigins = [], authorize, calls, exposeErrors = false } = options;
  if (calls !== true) checkNames(calls, known);
  expectFunction("authorize", authorize);
  if (typeof exposeErrors !== "boolean")
    throw new TypeError(`exposeErrors is ${kindOf(exposeErrors)}: give true or false`);
  if (!Array.isArray(allowedOrigins)) throw new TypeError(`allowedOrigins is ${kindOf(allowedOrigins)}: give a list`);
  for (const origin of allowedOrigins) {
    if (origin === "*" || (URL.canParse(origin) && new URL(origin).origin === origin && !origin.includes("*")))
      continue;
    throw new TypeError(
      `allowedOrigins has ${kindOf(origin)}: give a scheme and a host without a path, such as "https://shop.example.org"`,
    );
  }
}

/**
 * Checks the option `prefix`, and returns it without a trailing slash.
 * @throws {TypeError}
 */
export function parsePrefix(prefix: string): string {
  if (typeof prefix === "string" && /^(\/[\w.~%@+$-]+)*\/?$/.test(prefix)) return prefix.replace(/\/$/, "");
  throw new TypeError(`prefix is ${kindOf(prefix)}: give a percent-encoded path without patterns, such as "/api"`);
}

function checkNames(calls: readonly string[], known: readonly string[]): void {
  if (!Array.isArray(calls)) throw new TypeError(`calls is ${kindOf(calls)}: give true, or a list of names`);
  for (const name of calls) {
    if (known.includes(name)) continue;
    const names = [...new Set(known)].join(", ");
    throw new TypeError(`calls has ${kindOf(name)}, which is no command or query: there are ${names}`);
  }
}
