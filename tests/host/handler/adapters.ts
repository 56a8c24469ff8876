/** One machine behind each adapter of the protocol. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import * as v from "valibot";
import { onTestFinished } from "vitest";
import { eventsOf } from "../../../host/client/event-stream.js";
import { CBOR_TYPE, type Reply } from "../../../host/client/replica/protocol.js";
import type { CallSettings } from "../../../host/handler/options.js";
import { replicaTarget } from "../../../host/handler/replica-target.js";
import {
  type CallHandlerOptions,
  callHandler,
  defineMachine,
  type Replica,
  type ReplicaNotice,
  type ReplicaOptions,
  startReplica,
} from "../../../host/index.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { serveReplica } from "../../../host/server/index.js";

export const notes = defineMachine({
  name: "notes",
  caller: v.object({ user: v.string() }),
  initial: () => ({ notes: [] as string[] }),
  commands: {
    write(state, text: string, { caller }) {
      state.notes.push(text);
      return caller?.user ?? "nobody";
    },
    pad: (_, length: number) => "x".repeat(length),
  },
  queries: {
    user: (_, __, { caller }) => caller?.user ?? "nobody",
    notes: (state) => state.notes,
    padded: (state, length: number) => `${state.notes.length}`.padEnd(length),
  },
});

export const ADAPTERS = ["callHandler", "handler.node", "serveReplica"] as const;
export type Adapter = (typeof ADAPTERS)[number];
type Send = (path: string, init: RequestInit) => Promise<Response>;
export type Served = Awaited<ReturnType<typeof serve>>;

export async function serve(
  adapter: Adapter,
  options: Partial<CallHandlerOptions> = {},
  settings: ReplicaOptions = {},
) {
  const notices: ReplicaNotice[] = [];
  const replica = await startReplica(notes, { onNotice: (notice) => notices.push(notice), ...settings });
  const running = replica as unknown as RunningReplica;
  const left = new AbortController();
  const send = await mount(adapter, replica, { calls: true, ...options });
  onTestFinished(() => {
    left.abort();
    return replica.stop();
  });
  const request = (path: string, init: RequestInit = {}) => send(`/v1/${path}`, { signal: left.signal, ...init });
  /** Sends CBOR. */
  const post = (path: string, input?: unknown, headers: Record<string, string> = {}) =>
    request(path, {
      method: "POST",
      body: new Uint8Array(encodeData(input)),
      headers: { "content-type": CBOR_TYPE, ...headers },
    });
  const noticesOf = (kind: string) => notices.filter((notice) => notice.kind === kind).map(({ message }) => message);
  return { replica, running, budget: replicaTarget(running).budget, noticesOf, request, post };
}

export async function mount(adapter: Adapter, replica: Replica, options: CallSettings): Promise<Send> {
  if (adapter === "serveReplica") {
    const served = await serveReplica(replica, { listen: "127.0.0.1:0", ...options });
    onTestFinished(() => served.stop());
    return (path, init) => fetch(served.url + path, init);
  }
  const handler = callHandler(replica, { authorize: () => true, ...options } as CallHandlerOptions<never>);
  if (adapter === "callHandler") return (path, init) => handler(new Request(`http://app.example/api/v1${path}`, init));
  const server = createServer(handler.node).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (path, init) => fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/api${path}`, init);
}

export async function replyOf(response: Promise<Response> | Response): Promise<Reply> {
  return decodeData(new Uint8Array(await (await response).arrayBuffer())) as Reply;
}

/** The body of a shared stream. */
export function streamOf(...queries: (readonly [name: string, input?: unknown])[]) {
  return { queries: queries.map(([name, input]) => [name, encodeData(input), "linearizable"]) };
}

/** The events of a stream in CBOR, without its comments. Leaving the loop ends the stream. */
export async function* eventsIn(response: Response) {
  for await (const { data, event, id } of eventsOf(response.body as AsyncIterable<Uint8Array>)) {
    const value = data === "" ? undefined : decodeData(Buffer.from(data, "base64"));
    if (event !== "" || data !== "") yield { id, event, value };
  }
}
