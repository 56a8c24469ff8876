/** etcd's service "Lock": locks for clients that do not make them by themselves. */

import { implement, type Method } from "../../../net/grpc/method.js";
import { LockService } from "../messages.js";
import type { Context } from "./context.js";
import { Line } from "./wait-queue.js";

const NO_VALUE = new Uint8Array(0);

export function lockMethods(context: Context): Method[] {
  return implement(LockService, {
    Lock: async ({ lease, name }, call) => {
      const line = new Line(context, name);
      const place = await line.join(lease, NO_VALUE, call);
      return { header: context.header(await line.wait(place, call)), key: place.key };
    },
    Unlock: async ({ key }, call) => {
      const { header } = await context.store.deleteRange({ key }, context.limits(call));
      return { header: context.header(header) };
    },
  });
}
