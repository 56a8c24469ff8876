/**
 * `POST /v1/revision` with {"above": revision} prepares the store for the clients of another cluster, which has reached
 * that revision. `metalraft import` sends it before the first key.
 */

import * as v from "#included/valibot";
import { type BufferedResponse, jsonResponse } from "../../../http/response.js";
import { MAX_RAISED_REVISION } from "../../../kv/mvcc/revisions.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { readJson } from "../../../port/routes/admin.js";
import type { StoreService } from "../../service/store-service.js";
import { withStore } from "./errors.js";
import { refuseIdempotencyKey } from "./idempotency.js";

export const REVISION_PATH = "/v1/revision";

const schema = v.strictObject({
  above: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_RAISED_REVISION)),
});

export function revisionRoute(store: StoreService): Route {
  const raise = async (context: RequestContext): Promise<BufferedResponse> => {
    expectParameters(context.target.query, []);
    refuseIdempotencyKey(context);
    const [{ above }] = await readJson(context, schema);
    const { caller, deadline, signal } = context;
    const { header } = await withStore(() => store.raiseRevision(above, { caller, deadline, signal }));
    return jsonResponse(200, { revision: header.revision });
  };
  return { name: "revision", access: "store", path: REVISION_PATH, methods: { POST: raise } };
}
