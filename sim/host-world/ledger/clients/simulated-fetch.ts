/** `fetch` for a client in the world of replicas. Its requests cross the simulated network, and reach the production routes of calls. */

import { TimeSlicer } from "../../../../host/base/time-slicer.js";
import type { Fetch, FetchResponse } from "../../../../host/client/replica/endpoints.js";
import {
  CBOR_SEQUENCE_TYPE,
  EVENT_STREAM_TYPE,
  MAX_REQUEST_MS,
  Path,
} from "../../../../host/client/replica/protocol.js";
import { CallProtocol } from "../../../../host/handler/call-protocol.js";
import { replicaTarget } from "../../../../host/handler/replica-target.js";
import { type CallRoute, routeOf } from "../../../../host/handler/requests.js";
import type { RequestHandler } from "../../../../host/http/message.js";
import { BytePipe } from "../../../../host/machine/byte-stream.js";
import { requestInProcess } from "../../../../host/port/net/http/in-process.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import type { Incarnation } from "../../kernel/incarnation.js";
import { type HttpEndpoint, sendRequest } from "../../servers/http.js";
import type { LedgerContext, LedgerHost } from "../host.js";

const CBOR_NULL = 0xf6;

const endpoints = new WeakMap<RunningReplica, HttpEndpoint>();

export function simulatedFetch(
  world: LedgerContext,
  from: Incarnation,
  resolve: (name: string) => LedgerHost | undefined,
): Fetch {
  return (url, { body, headers, method, signal }) =>
    new Promise((respond, reject) => {
      const { hostname, pathname, search } = new URL(url);
      const [host, pipe] = [resolve(hostname), new BytePipe()];
      const onStart = (giveUp: (reason: Error) => void) => {
        signal.addEventListener("abort", () => giveUp(signal.reason));
        return () => undefined;
      };
      let isFirst = true;
      const onChunk = (chunk: Uint8Array) => {
        pipe.write(chunk);
        void pipe.ready();
        // The network tells a status only at the end of the response. The first chunk shows a head that was sent early.
        if (!isFirst) return;
        isFirst = false;
        if (chunk[0] === CBOR_NULL) respond(responseOf(200, CBOR_SEQUENCE_TYPE, pipe));
        else if (/^(data|id|event|):/.test(new TextDecoder().decode(chunk)))
          respond(responseOf(200, EVENT_STREAM_TYPE, pipe));
      };
      const request = { method, target: pathname + search, headers, body, timeout: MAX_REQUEST_MS, onStart, onChunk };
      void sendRequest(world, from, host && { id: host.id, endpoint: endpointOf(world, host) }, request).then(
        (outcome) => {
          if (outcome.kind === "answer") {
            pipe.end();
            return respond(responseOf(outcome.response.status, String(outcome.response.headers["content-type"]), pipe));
          }
          if (pathname === Path.BATCH && outcome.kind !== "unreachable") world.probe("batches without a response");
          const error = Object.assign(new Error(outcome.reason), {
            code: outcome.kind === "unreachable" ? "ECONNREFUSED" : "ECONNRESET",
          });
          pipe.end(error);
          reject(error);
        },
      );
    });
}

function responseOf(status: number, type: string, pipe: BytePipe): FetchResponse {
  const chunks = pipe[Symbol.asyncIterator]();
  return { status, headers: { get: () => type }, body: { getReader: () => ({ read: () => chunks.next() }) } };
}

function endpointOf(world: LedgerContext, { ended, up }: LedgerHost): HttpEndpoint | undefined {
  if (up === undefined || endpoints.has(up)) return up && endpoints.get(up);
  const incarnation = up.operations.parts.runtime as Incarnation;
  const protocol = new CallProtocol(replicaTarget(up), {
    calls: true,
    randomBytes: (length) => Uint8Array.from({ length }, () => incarnation.random() * 256),
  });
  const onRequest: RequestHandler = (request, response) => {
    protocol
      .serve(routeOf(request.url) as CallRoute, request, response)
      .catch((error: unknown) => world.violate("requests", `a request to member ${up.id} failed: ${error}`));
  };
  const slicer = new TimeSlicer((task) => incarnation.nextTurn(task));
  const connections = new Set<() => void>();
  void ended.then(() => {
    for (const reset of connections) reset();
  });
  endpoints.set(up, {
    server: { handle: (request) => requestInProcess(onRequest, request, slicer) },
    incarnation,
    connections,
  });
  return endpoints.get(up);
}
