/** The response of `POST /v1/txn` to transactions that have an "else". */

import * as v from "#included/valibot";
import type { ClusterClient } from "../../client/cluster-client.js";
import { entrySchema } from "./entries.js";

const resultSchema = v.union([
  v.object({ put: v.literal(true) }),
  v.object({ deleted: v.number() }),
  v.object({ get: v.nullable(entrySchema) }),
  v.object({ list: v.array(entrySchema), more: v.boolean() }),
]);
const responseSchema = v.object({ revision: v.number(), succeeded: v.boolean(), results: v.array(resultSchema) });
export type TxnResponse = v.InferOutput<typeof responseSchema>;

/**
 * Compares, and does either all of `then` or all of `else`.
 * @param isRepeatable repeating it does no harm
 */
export async function transact(
  client: ClusterClient,
  transaction: {
    readonly compare?: readonly object[];
    readonly then: readonly object[];
    readonly else: readonly object[];
  },
  isRepeatable = false,
): Promise<TxnResponse> {
  return await client.json(responseSchema, { method: "POST", path: "/v1/txn", json: transaction, isRepeatable });
}
