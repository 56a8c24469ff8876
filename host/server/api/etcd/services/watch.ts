/** etcd's service "Watch": any number of watches on one stream. */

import type { StoreError } from "../../../../kv/errors.js";
import { FanOut, implement, type Method } from "../../../grpc/method.js";
import { Code, RpcError } from "../../../grpc/status.js";
import type { Draft } from "../../../protobuf/codec.js";
import type { WatchEvent, WatchMessage, WatchRejection, WatchStream } from "../../../service/watch/watch-types.js";
import { toRpcError } from "../errors.js";
import {
  type Event,
  EventType,
  FilterType,
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from "../messages.js";
import type { Context } from "./context.js";
import { keyRange, saturate } from "./requests.js";

const FIRST_KEY = Uint8Array.of(0);
/** The watch id in the response to a watch that could not be created. */
const NO_WATCH = -1n;
const CANCEL_REASONS: Readonly<Record<Exclude<WatchRejection, "not capable">, string>> = {
  "not allowed": "etcdserver: permission denied",
  "duplicate id": "mvcc: duplicate watch ID provided on the WatchStream",
  "negative revision": "etcdserver: mvcc: required revision has been compacted",
  "empty range": "mvcc: watcher range is empty",
};

const CODE_NAMES: Readonly<Partial<Record<Code, string>>> = {
  [Code.INVALID_ARGUMENT]: "InvalidArgument",
  [Code.PERMISSION_DENIED]: "PermissionDenied",
  [Code.UNAUTHENTICATED]: "Unauthenticated",
  [Code.RESOURCE_EXHAUSTED]: "ResourceExhausted",
};

export function watchMethods(context: Context): Method[] {
  return implement(WatchService, {
    Watch: async function* (requests, call) {
      const stream = context.store.watch(call);
      call.signal.addEventListener("abort", () => stream.close(), { once: true });
      const failures: unknown[] = [];
      take(requests, stream).catch((error: unknown) => {
        failures.push(error);
        stream.close();
      });
      try {
        for (let message = await stream.next(); message !== undefined; message = await stream.next()) {
          yield responses(message, stream.alike(message), context);
        }
      } finally {
        stream.close();
      }
      if (failures.length > 0) throw failures[0];
    },
  });
}

/** Handles a stream's requests. The stream stays open when they end, because the client still wants the events. */
async function take(requests: AsyncIterable<WatchRequest>, stream: WatchStream): Promise<void> {
  for await (const { requestUnion: request } of requests) {
    if (request.case === "createRequest") create(request.value, stream);
    else if (request.case === "cancelRequest") stream.cancel(Number(request.value.watchId));
    else if (request.case === "progressRequest") stream.requestProgress();
  }
}

function create(request: WatchCreateRequest, stream: WatchStream): void {
  const { filters, fragment, key, prevKv, progressNotify, rangeEnd, startRevision, watchId } = request;
  if (!Number.isSafeInteger(Number(watchId))) {
    throw new RpcError(Code.INVALID_ARGUMENT, `etcdserver: watch_id is ${watchId}: choose one below 2^53, or 0`);
  }
  stream.create({
    ...keyRange(key.length === 0 ? FIRST_KEY : key, rangeEnd),
    id: watchId === 0n ? undefined : Number(watchId),
    startRevision: saturate(startRevision),
    noPut: filters.includes(FilterType.NOPUT),
    noDelete: filters.includes(FilterType.NODELETE),
    prevKv,
    progressNotify,
    fragment,
  });
}

/** @param ids of the watches that get this message */
function responses(message: WatchMessage, ids: number[], context: Context) {
  if (ids.length === 1) return response(message, BigInt(message.id), context);
  return new FanOut(response(message, undefined, context), "watchId", ids);
}

function response(message: WatchMessage, watchId: bigint | undefined, context: Context): Draft<WatchResponse> {
  const header = context.header(message.header);
  switch (message.kind) {
    case "created":
      return { header, watchId, created: true };
    case "progress":
      return { header, watchId };
    case "events":
      return { header, watchId, fragment: message.fragment, events: message.events.map(eventOf) };
    case "canceled": {
      const { compactRevision, error, problem, reason } = message;
      const rejection = error === undefined ? undefined : forbidden(error);
      if (problem === undefined) return { header, watchId, canceled: true, compactRevision, cancelReason: rejection };
      const cancelReason = rejection ?? (problem === "not capable" ? reason : CANCEL_REASONS[problem]);
      return { header, watchId: NO_WATCH, created: true, canceled: true, cancelReason };
    }
  }
}

/** Formats an error as Go prints a gRPC error. Clients recognize an invalid token by this text, and log in again. */
function forbidden(error: StoreError): string {
  const { code, message } = toRpcError(error, () => undefined);
  return `rpc error: code = ${CODE_NAMES[code] ?? "Unknown"} desc = ${message}`;
}

function eventOf({ kind, kv, prevKv }: WatchEvent): Draft<Event> {
  return { type: kind === "put" ? EventType.PUT : EventType.DELETE, kv, prevKv };
}
