/** The response of `POST /v1/txn` to transactions that have an "else". */

import * as v from "#included/valibot";
import type { KeyClient } from "../../client/key-client.js";
import { UsageError } from "../process/output.js";
import { entrySchema } from "./entries.js";

const resultSchema = v.union([
  v.object({ put: v.literal(true) }),
  v.object({ deleted: v.number() }),
  v.object({ get: v.nullable(entrySchema) }),
  v.object({ list: v.array(entrySchema), more: v.boolean() }),
]);
const responseSchema = v.object({ revision: v.number(), succeeded: v.boolean(), results: v.array(resultSchema) });
export type TxnResponse = v.InferOutput<typeof responseSchema>;

/** The kind of the error that is thrown if the responding node is too old for a transaction with an "else". */
export const EARLIER_RELEASE = "earlier release";
/** How nodes of the first release refuse an "else". */
const FIRST_RELEASE = /^else: Invalid key/;

/**
 * Compares, and does either all of `then` or all of `else`.
 * @param isRepeatable repeating it does no harm
 */
export async function transact(
  client: KeyClient,
  transaction: {
    readonly compare?: readonly object[];
    readonly then: readonly object[];
    readonly else: readonly object[];
  },
  isRepeatable = false,
): Promise<TxnResponse> {
  const headers = { "content-type": "application/json" };
  const body = JSON.stringify(transaction);
  try {
    return await client.json(responseSchema, { method: "POST", path: "/v1/txn", headers, body, isRepeatable });
  } catch (error) {
    if (!(error instanceof UsageError) || !FIRST_RELEASE.test(error.message)) throw error;
    throw new UsageError("the node runs an older release that does not support this: upgrade it", EARLIER_RELEASE);
  }
}
