/** A client of replicas that is no member. It needs only `fetch`. */

import { expectFunction, expectObject, expectWhole, kindOf } from "../../base/checks.js";
import { checkData, encodeData } from "../../machine/codec.js";
import { expectKnownFields, type Machine } from "../../machine/machine.js";
import { type MemberRuntime, PROCESS_RUNTIME } from "../../member/runtime.js";
import { StoppedError } from "../../node/errors.js";
import type { Callers, Watchers } from "../../replica/api.js";
import { type CommandOptions, checkCommandOptions } from "../../replica/calls/command-options.js";
import { CallLimits, checkCallOptions, checkTimeout } from "../../replica/calls/limits.js";
import type { QueryOptions } from "../../replica/calls/queries.js";
import { checkToken } from "../headers.js";
import { CommandSender } from "./command-sender.js";
import type { Endpoints, Fetch } from "./endpoints.js";
import { QuerySender, type WatchOptions } from "./query-sender.js";

const DEFAULT_TIMEOUT = 30_000;
const DEFAULT_MAX_PENDING = 65_536;
const QUERY_OPTIONS = ["timeout", "signal", "consistency"];
const WATCH_OPTIONS = [...QUERY_OPTIONS, "onConnection"];

type Handlers = Pick<Machine<unknown, unknown, unknown>, "commands" | "queries">;

export interface ClientOptions {
  /** The `token` of `serveReplica`. */
  readonly token?: string | undefined;
  /** The default time limit of calls, with all their attempts, in ms. Default 30,000. */
  readonly timeout?: number | undefined;
  /** Calls that may be pending; further ones fail with an OverloadedError. Default 65,536. */
  readonly maxPending?: number | undefined;
  /** In place of the global function, such as one that presents a certificate. */
  readonly fetch?: Fetch | undefined;
}

export interface Client<M extends Handlers = Machine> {
  /**
   * Each command takes effect exactly once. It rejects with its own error, or with one whose `definite` says whether it certainly had no effect.
   * @example await client.commands.paid({ hold: 7 }, { key: event.id });
   */
  readonly commands: Callers<M["commands"], CommandOptions>;
  /** @example await client.queries.map(); */
  readonly queries: Callers<M["queries"], QueryOptions>;
  /**
   * Live queries. They resume at another member, and end when their signal is aborted or the client is closed.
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
 * Makes a client of the members that `serveReplica` serves with `calls`. Nothing is sent before the first call.
 * @param urls in the order in which they are tried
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
  checkOptions(options);
  const { maxPending = DEFAULT_MAX_PENDING, timeout = DEFAULT_TIMEOUT, token } = options;
  const endpoints: Endpoints = {
    urls: checkUrls(urls),
    current: 0,
    fetch: options.fetch ?? ((url, init) => fetch(url, init)),
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    runtime,
  };
  const open = new AbortController();
  const limits = new CallLimits(runtime, timeout, maxPending);
  const commands = new CommandSender(endpoints, limits, open.signal);
  const queries = new QuerySender(endpoints, limits, open.signal);
  const encode = (subject: string, input: unknown) => {
    if (open.signal.aborted) throw new StoppedError("the client is closed");
    checkData(input, subject, "input");
    return encodeData(input);
  };
  const encodeQuery = (name: string, input: unknown, settings: WatchOptions = {}, fields = QUERY_OPTIONS) => {
    checkCallOptions(`query "${name}"`, settings, fields);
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

/** The client knows the names only as types. Those that JavaScript itself looks up must not become calls. */
function byName<Options>(call: (name: string, input: unknown, options?: Options) => unknown): object {
  const get = (target: object, name: string | symbol) =>
    typeof name === "symbol" || name === "then" || name === "toJSON" || name in target
      ? Reflect.get(target, name)
      : (input: unknown, options?: Options) => call(name, input, options);
  return new Proxy({}, { get });
}

function checkOptions(options: ClientOptions): void {
  expectObject("the options object of connect", options);
  expectKnownFields("the options object of connect", options, ["token", "timeout", "maxPending", "fetch"]);
  checkToken("token", options.token);
  checkTimeout(options.timeout);
  expectWhole("maxPending", options.maxPending ?? 1, 1, Number.MAX_SAFE_INTEGER);
  expectFunction("fetch", options.fetch);
}

function checkUrls(urls: string | readonly string[]): string[] {
  const hint = 'give the URLs of serveReplica, such as ["http://127.0.0.1:8201"]';
  const list = [urls].flat();
  if (list.length === 0) throw new TypeError(`connect has no URL: ${hint}`);
  return list.map((url) => {
    if (/^https?:\/\/[^\s?#@]+$/i.test(url) && URL.canParse(url)) return String(url).replace(/\/+$/, "");
    throw new TypeError(`a URL of connect is ${kindOf(url)}: ${hint}`);
  });
}
