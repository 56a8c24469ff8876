/** A client of replicas that is no member. It needs only `fetch`. */

import { expectFunction, kindOf } from "../../base/checks.js";
import { checkData, encodeData } from "../../machine/codec.js";
import type { Machine } from "../../machine/machine.js";
import { type MemberRuntime, PROCESS_RUNTIME } from "../../member/runtime.js";
import { StoppedError } from "../../node/errors.js";
import type { Callers, Watchers } from "../../replica/api.js";
import { type CommandOptions, checkCommandOptions } from "../../replica/calls/command-options.js";
import { CallLimits, checkCallOptions } from "../../replica/calls/limits.js";
import type { QueryOptions } from "../../replica/calls/queries.js";
import { CommandSender } from "./command-sender.js";
import { type ClientOptions, checkPaths, endpointsOf } from "./options.js";
import { QuerySender, type WatchOptions } from "./query-sender.js";

const DEFAULT_TIMEOUT = 30_000;
const DEFAULT_MAX_PENDING = 65_536;
const QUERY_OPTIONS = ["timeout", "signal", "consistency"];
const WATCH_OPTIONS = [...QUERY_OPTIONS, "onConnection"];

type Handlers = Pick<Machine<unknown, unknown, unknown>, "commands" | "queries">;

/** The result of `connect`: a machine's commands, queries and live queries, called over HTTP. */
export interface Client<M extends Handlers = Machine> {
  /**
   * The machine's commands. Each takes effect exactly once. It rejects with its own error, or with one whose `definite`
   * says whether it certainly had no effect.
   * @example await client.commands.paid({ hold: 7 }, { key: event.id });
   */
  readonly commands: Callers<M["commands"], CommandOptions>;
  /**
   * The machine's queries, as async functions.
   * @example await client.queries.map();
   */
  readonly queries: Callers<M["queries"], QueryOptions>;
  /**
   * Live queries. They share one stream, resume at another member, and end when their signal is aborted or the client is closed.
   * @example for await (const map of client.watch.map(undefined, { signal })) draw(map);
   */
  readonly watch: Watchers<M["queries"], WatchOptions>;
  /**
   * Rejects the pending calls, and ends the live queries.
   * @example client.close();
   */
  close(): void;
}

/**
 * Creates a client for members that are served by `serveReplica` or `callHandler`. Nothing is sent before the first
 * call.
 * @param urls tried in order. In a browser, a URL may be a path, such as "/api"
 * @example
 * const client = connect<typeof counter>(["http://127.0.0.1:8201", "http://127.0.0.1:8202"]);
 * await client.commands.add(5);
 * client.close();
 */
export function connect<M extends Handlers = Machine>(
  urls: string | readonly string[],
  options: ClientOptions = {},
): Client<M> {
  return connectOn(PROCESS_RUNTIME, urls, options);
}

/** Like {@link connect}, with the clocks of a simulator. */
export function connectOn<M extends Handlers>(
  runtime: MemberRuntime,
  urls: string | readonly string[],
  options: ClientOptions,
): Client<M> {
  const endpoints = endpointsOf(runtime, urls, options);
  const pathError = checkPaths(endpoints, options);
  const { maxPending = DEFAULT_MAX_PENDING, timeout = DEFAULT_TIMEOUT } = options;
  const open = new AbortController();
  const limits = new CallLimits(runtime, timeout, maxPending);
  const commands = new CommandSender(endpoints, limits, timeout, open.signal);
  const queries = new QuerySender(endpoints, limits, timeout, open.signal);
  const encode = (subject: string, input: unknown) => {
    if (open.signal.aborted) throw new StoppedError("the client is closed");
    if (pathError !== undefined) throw new TypeError(pathError);
    checkData(input, subject, "input");
    return encodeData(input);
  };
  const encodeQuery = (name: string, input: unknown, settings: WatchOptions = {}, fields = QUERY_OPTIONS) => {
    checkCallOptions(`query "${name}"`, settings, fields);
    const { consistency = "linearizable" } = settings;
    if (consistency !== "linearizable" && consistency !== "local")
      throw new TypeError(`consistency is ${kindOf(consistency)}: give "linearizable" or "local"`);
    expectFunction("onConnection", settings.onConnection);
    return encode(`query "${name}"`, input);
  };
  return {
    commands: byName(async (name, input, settings?: CommandOptions) => {
      if (settings !== undefined) checkCommandOptions(`command "${name}"`, settings);
      return commands.submit(name, encode(`command "${name}"`, input), settings);
    }),
    queries: byName(async (name, input, settings?: QueryOptions) =>
      queries.query(name, encodeQuery(name, input, settings), settings),
    ),
    watch: byName((name, input, settings?: WatchOptions) =>
      queries.watch(name, encodeQuery(name, input, settings, WATCH_OPTIONS), settings),
    ),
    close: () => open.abort(),
  } as Client<M>;
}

/**
 * Makes a proxy with a function for any name, because the client knows the names of calls only as types. Names that
 * JavaScript itself looks up must not become calls. A name always gives the same function, so that it can be the
 * dependency of a React hook.
 */
function byName<Options>(call: (name: string, input: unknown, options?: Options) => unknown): object {
  const known = new Map<string, unknown>();
  const get = (target: object, name: string | symbol) => {
    if (typeof name === "symbol" || name === "then" || name === "toJSON" || name in target)
      return Reflect.get(target, name);
    if (!known.has(name)) known.set(name, (input: unknown, options?: Options) => call(name, input, options));
    return known.get(name);
  };
  return new Proxy({}, { get });
}
