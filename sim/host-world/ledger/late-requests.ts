/** The network seldom repeats the very request for which that matters, so each rare one is repeated here. */

import type { RunningReplica } from "../../../host/replica/replica.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { Random } from "../../base/random.js";
import type { World } from "../kernel/world.js";

const FREQUENT: readonly number[] = [RequestKind.FORWARD, RequestKind.PROGRAM, RequestKind.DESCRIBE];
const MAX_DELAY_MS = 10_000;

/** In a run with the fault `duplicate`, delivers each rare peer request again later. Call this before the start. */
export function repeatRareRequests({ faults }: Pick<World, "faults">, { node, operations }: RunningReplica): void {
  const { requests } = node;
  const { runtime } = operations.parts;
  const handle = requests.handle.bind(requests);
  if (!faults.has("duplicate")) return;
  const random = new Random(Math.floor(runtime.random() * 2 ** 32));
  requests.handle = (kind, handler) => {
    const twice: typeof handler = (request, from) => {
      const copy = request.slice();
      const repeat = async () => faults.on && node.status.running && handler(copy, from);
      runtime.after(random.below(MAX_DELAY_MS), () => void repeat().catch(() => undefined));
      return handler(request, from);
    };
    handle(kind, FREQUENT.includes(kind) ? handler : twice);
  };
}
