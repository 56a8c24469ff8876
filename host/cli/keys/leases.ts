/** Requests about leases. */

import * as v from "#included/valibot";
import type { ClusterClient, RetryOptions } from "../../client/cluster-client.js";

const PATH = "/v1/leases";

const seconds = v.number();
const leaseSchema = v.object({ id: v.string(), ttl: seconds });
export type Lease = v.InferOutput<typeof leaseSchema>;
const detailsSchema = v.object({ ...leaseSchema.entries, granted: seconds, keys: v.array(v.string()) });
export type LeaseDetails = v.InferOutput<typeof detailsSchema>;
const listSchema = v.object({ leases: v.array(v.string()) });

/** Asks for a new lease. If the response is lost, another lease is granted, and the first one expires by itself. */
export function grantLease(client: ClusterClient, ttl: number): Promise<Lease> {
  return client.json(leaseSchema, { method: "POST", path: PATH, json: { ttl }, isRepeatable: true });
}

export function renewLease(client: ClusterClient, id: string, retry?: RetryOptions): Promise<Lease> {
  return client.json(leaseSchema, { method: "POST", path: `${PATH}/${id}`, isRepeatable: true }, retry);
}

export function showLease(client: ClusterClient, id: string): Promise<LeaseDetails> {
  return client.json(detailsSchema, { method: "GET", path: `${PATH}/${id}` });
}

export async function listLeases(client: ClusterClient): Promise<readonly string[]> {
  return (await client.json(listSchema, { method: "GET", path: PATH })).leases;
}

/** Ends a lease, and deletes its keys. */
export async function revokeLease(client: ClusterClient, id: string, retry?: RetryOptions): Promise<void> {
  await client.bytes({ method: "DELETE", path: `${PATH}/${id}` }, retry);
}
