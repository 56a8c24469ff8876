/** The table of a client's failover: the time of a call whose member has just failed, on a LAN. */

import type { Fetch, FetchResponse } from "../../../host/client/replica/endpoints.js";
import { CBOR_TYPE, Path } from "../../../host/client/replica/protocol.js";
import { encodeData } from "../../../host/machine/codec.js";
import type { MemberRuntime } from "../../../host/member/runtime.js";
import { EventLabel, EventQueue } from "../../../sim/host-world/kernel/event-queue.js";
import type { Release } from "./release.js";

/** A dead member's open connection is silent, and new ones are refused. A hung member is silent on all of them. */
export const FAULTS = ["dead", "hung", "refusing"] as const;
export const CALLS = { "small command": 10, "large command": 200_000, "small query": 10, "large query": 200_000 };
/** A single URL is a load balancer that gives each request to the next of three members. */
export const CLIENTS = {
  "3 URLs": { urls: 3, connections: Number.POSITIVE_INFINITY },
  "3 URLs, 1 connection": { urls: 3, connections: 1 },
  "1 URL": { urls: 1, connections: Number.POSITIVE_INFINITY },
  "1 URL, 1 connection": { urls: 1, connections: 1 },
};

const ROUND_TRIP_MS = 1;
const MICROSECONDS = 1000;
const REFUSED = Object.assign(new Error("connection refused"), { code: "ECONNREFUSED" });

type Handler = (state: never, input: Uint8Array) => unknown;

/** @returns the ms until the call has succeeded; Infinity if it has failed */
export async function measureFailover(
  { connectOn }: Release,
  fault: (typeof FAULTS)[number],
  call: keyof typeof CALLS,
  { connections, urls }: (typeof CLIENTS)["1 URL"],
): Promise<number> {
  const queue = new EventQueue();
  const now = () => queue.now / MICROSECONDS;
  const after = (ms: number, task: () => void) => {
    const event = queue.at(queue.now + ms * MICROSECONDS, EventLabel.CLIENT, 0, task);
    return () => {
      event.task = undefined;
    };
  };
  const runtime: MemberRuntime = { after, now, timeOfDay: now, nextTurn: (task) => after(0, task), random: () => 0.5 };
  let state: "healthy" | typeof fault = "healthy";
  let turn = 0;
  /** By URL, the requests that have a connection, followed by those that wait for one. */
  const pools = Array.from({ length: urls }, () => new Set<{ start?: (() => void) | undefined }>());
  const fetch: Fetch = (url, { signal }) =>
    new Promise((resolve, reject) => {
      const position = Number(new URL(url).port) - 1;
      const pool = pools[position] as (typeof pools)[number];
      const startNext = () => {
        for (const each of [...pool].slice(0, connections)) each.start?.();
      };
      const end = (settle: () => void) => {
        pool.delete(request);
        settle();
        after(0, startNext);
      };
      const start = () => {
        request.start = undefined;
        const met = (urls === 1 ? turn++ % 3 : position) === 0 ? state : "healthy";
        const value = encodeData({ result: url.endsWith(Path.BATCH) ? [{ result: 1 }] : 1 });
        const respond = () => resolve(responseOf(value));
        if (met === "dead") state = "refusing";
        else if (met !== "hung") after(ROUND_TRIP_MS, () => end(met === "healthy" ? respond : () => reject(REFUSED)));
      };
      const request: { start?: (() => void) | undefined } = { start };
      signal.addEventListener("abort", () => end(() => reject(signal.reason)));
      pool.add(request);
      startNext();
    });
  const client = connectOn<{ commands: { call: Handler }; queries: { call: Handler } }>(
    runtime,
    pools.map((_, at) => `http://member:${at + 1}`),
    { fetch },
  );
  const timeOf = async (result: Promise<unknown>) => {
    const begun = now();
    let ms: number | undefined;
    result.then(
      () => (ms = now() - begun),
      () => (ms = Number.POSITIVE_INFINITY),
    );
    for (;;) {
      await new Promise((resolve) => process.nextTick(resolve));
      if (ms !== undefined) return ms;
      queue.next()?.task?.();
    }
  };
  await timeOf(client.commands.call(new Uint8Array(0)));
  state = fault;
  turn = 0;
  return timeOf(client[call.endsWith("query") ? "queries" : "commands"].call(new Uint8Array(CALLS[call])));
}

/** A response that needs no real time to be read. */
function responseOf(value: Uint8Array): FetchResponse {
  const chunks = [{ value }];
  const body = { getReader: () => ({ read: async () => chunks.pop() ?? {} }) };
  return { status: 200, headers: new Headers({ "content-type": CBOR_TYPE }), body };
}
