/**
 * Keys that expire. `POST /v1/leases` with {"ttl": seconds} grants a lease. `PUT /v1/leases/<id>/<key>` sets a key
 * that is deleted when the lease ends. `POST /v1/leases/<id>` renews the lease, `GET` shows it with its keys, and
 * `DELETE` ends it.
 */

import * as v from "#included/valibot";
import { reasonOf } from "../../../base/fs-errors.js";
import { badRequest, HttpError } from "../../../http/http-error.js";
import { type BufferedResponse, jsonResponse } from "../../../http/response.js";
import { describeIssue } from "../../../port/net/http/json-error.js";
import { longJsonResponse } from "../../../port/net/http/long-response.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import type { StoreService } from "../../service/store-service.js";
import { withStore } from "./errors.js";
import { refuseIdempotencyKey } from "./idempotency.js";
import { KEY_PREFIX, keyOf } from "./key-target.js";

const PREFIX = "/v1/leases/";
/** The longest JSON of a request for a lease, in bytes. */
const MAX_GRANT_BYTES = 1024;
const grantSchema = v.strictObject({ ttl: v.pipe(v.number(), v.minValue(1, "a lease has at least 2 seconds")) });

interface LeaseRoutesOptions {
  readonly store: StoreService;
  readonly maxCommandBytes: number;
}

export function leaseRoutes(options: LeaseRoutesOptions): Route[] {
  return [
    {
      name: "leases",
      access: "store",
      path: "/v1/leases",
      methods: { GET: (context) => list(options, context), POST: (context) => grant(options, context) },
    },
    {
      name: "lease",
      access: "store",
      path: PREFIX,
      methods: {
        GET: (context) => show(options, context),
        POST: (context) => keepAlive(options, context),
        PUT: (context) => put(options, context),
        DELETE: (context) => revoke(options, context),
      },
    },
  ];
}

async function list({ store }: LeaseRoutesOptions, context: RequestContext): Promise<BufferedResponse> {
  const { caller, deadline, signal, target } = context;
  expectParameters(target.query, []);
  const { leases } = await withStore(() => store.leases({ caller, deadline, signal }));
  return jsonWithList({}, "leases", leases, String, context);
}

async function grant({ store }: LeaseRoutesOptions, context: RequestContext): Promise<BufferedResponse> {
  expectParameters(context.target.query, []);
  refuseIdempotencyKey(context);
  const wanted = parseGrant(await context.readBody({ what: "the lease's JSON", maxBytes: MAX_GRANT_BYTES }));
  const { caller, deadline, signal } = context;
  const { id, ttl } = await withStore(() => store.leaseGrant(wanted, { caller, deadline, signal }));
  return jsonResponse(201, { id: String(id), ttl });
}

function parseGrant(body: Uint8Array): v.InferOutput<typeof grantSchema> {
  let reason: string;
  try {
    const result = v.safeParse(grantSchema, JSON.parse(new TextDecoder().decode(body)));
    if (result.success) return result.output;
    reason = describeIssue(result.issues[0]);
  } catch (error) {
    reason = reasonOf(error);
  }
  throw badRequest(`the body is not {"ttl": seconds}: ${reason}`);
}

async function show({ store }: LeaseRoutesOptions, context: RequestContext): Promise<BufferedResponse> {
  const { caller, deadline, signal, target } = context;
  expectParameters(target.query, []);
  const id = leaseOf(target.path);
  const lease = await withStore(() => store.leaseTimeToLive(id, { caller, deadline, signal, keys: true }));
  if (lease.ttl < 0) throw noLease(id);
  const fields = { id: String(id), ttl: Math.ceil(lease.ttl), granted: lease.grantedTtl };
  return jsonWithList(fields, "keys", lease.keys, (key) => Buffer.from(key).toString(), context);
}

/** A response with some fields, and a list of any length after them. */
function jsonWithList<Item>(
  fields: object,
  name: string,
  list: readonly Item[],
  textOf: (item: Item) => string,
  { response }: RequestContext,
): Promise<BufferedResponse> {
  function* texts(): Generator<string> {
    yield JSON.stringify({ ...fields, [name]: [] }).slice(0, -"]}".length);
    let before = "";
    for (const item of list) {
      yield before + JSON.stringify(textOf(item));
      before = ",";
    }
    yield "]}";
  }
  return longJsonResponse(texts(), response);
}

async function keepAlive(
  { store }: LeaseRoutesOptions,
  { caller, deadline, signal, target }: RequestContext,
): Promise<BufferedResponse> {
  expectParameters(target.query, []);
  const id = leaseOf(target.path);
  const { ttl } = await withStore(() => store.leaseKeepAlive(id, { caller, deadline, signal }));
  if (ttl === 0) throw noLease(id);
  return jsonResponse(200, { id: String(id), ttl });
}

async function revoke(
  { store }: LeaseRoutesOptions,
  { caller, deadline, signal, target }: RequestContext,
): Promise<BufferedResponse> {
  expectParameters(target.query, []);
  const id = leaseOf(target.path);
  const { header } = await withStore(() => store.leaseRevoke(id, { caller, deadline, signal }));
  return jsonResponse(200, { revision: header.revision });
}

async function put({ maxCommandBytes, store }: LeaseRoutesOptions, context: RequestContext): Promise<BufferedResponse> {
  const { target } = context;
  expectParameters(target.query, []);
  refuseIdempotencyKey(context);
  const slash = target.path.indexOf("/", PREFIX.length);
  if (slash < 0) throw badRequest(`a key is missing: PUT ${PREFIX}<id>/<key>`);
  const lease = leaseOf(target.path.slice(0, slash));
  const key = Buffer.from(keyOf(KEY_PREFIX + target.path.slice(slash + 1)));
  const value = await context.readBody({ what: "the value", maxBytes: maxCommandBytes });
  const { caller, deadline, signal } = context;
  const { header } = await withStore(() => store.put({ key, value, lease }, { caller, deadline, signal }));
  return jsonResponse(200, { revision: header.revision });
}

function leaseOf(path: string): bigint {
  return leaseIdOf(path.slice(PREFIX.length));
}

/** @throws {HttpError} unless the digits are a signed 64-bit integer */
export function leaseIdOf(digits: string): bigint {
  const id = /^-?\d{1,19}$/.test(digits) ? BigInt(digits) : undefined;
  if (id !== undefined && id === BigInt.asIntN(64, id)) return id;
  throw badRequest(`${JSON.stringify(digits)} is not the id of a lease: POST /v1/leases gives one`);
}

function noLease(id: bigint): HttpError {
  return new HttpError(404, "not found", `there is no lease ${id}, or no more`, true);
}
