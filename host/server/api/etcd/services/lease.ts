/** etcd's service "Lease": granting, renewing and revoking leases. */

import { implement, type Method } from "../../../grpc/method.js";
import { LeaseService } from "../messages.js";
import type { Context } from "./context.js";
import { inOrder } from "./in-order.js";
import { saturate } from "./requests.js";

/** The maximum number of one client's renewals in flight. Concurrent renewals share a log entry. */
const RENEWALS = 1000;

export function leaseMethods(context: Context): Method[] {
  const { store } = context;
  return implement(LeaseService, {
    LeaseGrant: async ({ ID, TTL }, call) => {
      const { header, id, ttl } = await store.leaseGrant({ id: ID, ttl: saturate(TTL) }, context.limits(call));
      return { header: context.header(header), ID: id, TTL: ttl };
    },
    LeaseRevoke: async ({ ID }, call) => {
      const { header } = await store.leaseRevoke(ID, context.limits(call));
      return { header: context.header(header) };
    },
    LeaseKeepAlive: (requests, call) =>
      inOrder(requests, RENEWALS, async ({ ID }) => {
        const { header, ttl } = await store.leaseKeepAlive(ID, context.limits(call));
        return { header: context.header(header), ID, TTL: ttl };
      }),
    LeaseTimeToLive: async ({ ID, keys: wantsKeys }, call) => {
      const lease = await store.leaseTimeToLive(ID, { ...context.limits(call), keys: wantsKeys });
      const { grantedTtl, header, keys, ttl } = lease;
      return { header: context.header(header), ID, TTL: Math.floor(ttl), grantedTTL: grantedTtl, keys };
    },
    LeaseLeases: async (_, call) => {
      const { header, leases } = await store.leases(context.limits(call));
      return { header: context.header(header), leases: leases.map((ID) => ({ ID })) };
    },
  });
}
