/** etcd's service "Lock": locks for clients that do not build their own. */

import { implement, type Method } from "../../../grpc/method.js";
import { LockService } from "../messages.js";
import type { Context } from "./context.js";
import { WaitQueue } from "./wait-queue.js";

const NO_VALUE = new Uint8Array(0);

export function lockMethods(context: Context): Method[] {
  return implement(LockService, {
    Lock: async ({ lease, name }, call) => {
      const queue = new WaitQueue(context, name);
      const entry = await queue.join(lease, NO_VALUE, call);
      return { header: context.header(await queue.wait(entry, call)), key: entry.key };
    },
    Unlock: async ({ key }, call) => {
      const { header } = await context.store.deleteRange({ key }, context.limits(call));
      return { header: context.header(header) };
    },
  });
}
