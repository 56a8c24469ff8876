/** The options that `callHandler` and `serveReplica` share, and their checks. */

import { expectFunction, kindOf } from "../base/checks.js";

/** The call that `authorize` decides. A live query has the kind "query". */
export interface RequestedCall {
  readonly kind: "command" | "query";
  readonly name: string;
}

/**
 * Decides a call by the URL and the headers of its request. The body is not for it to read.
 * @returns the caller; `true` to allow the call without a caller; `false` to refuse it with 403; `undefined` to refuse it with 401
 */
export type Authorize<Caller = unknown> = (
  request: Request,
  call: RequestedCall,
) => Verdict<Caller> | PromiseLike<Verdict<Caller>>;

type Verdict<Caller> = Caller | boolean | "" | null | undefined;

export interface CallHandlerOptions<Caller = unknown> {
  /** The commands and queries to serve: true for all, or their names. */
  readonly calls: true | readonly string[];
  /** Decides each call, and names its caller. Without it, every request that reaches the handler may call. */
  readonly authorize?: Authorize<Caller> | undefined;
  /** The other origins whose web pages may make calls, such as "https://shop.example.org". With "*" all may, but without cookies. */
  readonly allowedOrigins?: readonly string[] | undefined;
}

/**
 * Refuses a name in `calls` that is neither among the commands `C` nor among the queries `Q`. A list of the type `string[]` is checked
 * only when the program runs.
 */
export type KnownCalls<Name extends string, C, Q> = CallList<Name> &
  NoInfer<string extends Name ? unknown : CallList<keyof C | keyof Q>>;
type CallList<Name> = { readonly calls?: boolean | readonly Name[] | undefined };

/**
 * @param known the names of the machine's commands and queries
 * @throws {TypeError}
 */
export function checkHandlerOptions(options: CallHandlerOptions, known: readonly string[]): void {
  const { allowedOrigins = [], authorize, calls } = options;
  if (calls !== true) checkNames(calls, known);
  expectFunction("authorize", authorize);
  if (!Array.isArray(allowedOrigins)) throw new TypeError(`allowedOrigins is ${kindOf(allowedOrigins)}: give a list`);
  for (const origin of allowedOrigins) {
    if (origin === "*" || (URL.canParse(origin) && new URL(origin).origin === origin && !origin.includes("*")))
      continue;
    throw new TypeError(
      `allowedOrigins has ${kindOf(origin)}: give a scheme and a host without a path, such as "https://shop.example.org"`,
    );
  }
}

function checkNames(calls: readonly string[], known: readonly string[]): void {
  if (!Array.isArray(calls)) throw new TypeError(`calls is ${kindOf(calls)}: give true, or a list of names`);
  for (const name of calls) {
    if (known.includes(name)) continue;
    const names = [...new Set(known)].join(", ");
    throw new TypeError(`calls has ${kindOf(name)}, which is no command or query: there are ${names}`);
  }
}
