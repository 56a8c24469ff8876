/** The state of this node, for reads that ask no other one (`consistency=local`). */

import type { KvResult } from "../../../kv/machine.js";
import type { ServedNode } from "../../../port/cluster/served-node.js";
import type { ClusterKind } from "../../cluster/cluster-kind.js";
import type { StoreService } from "../../service/store-service.js";

interface LocalStateOptions {
  readonly node: Pick<ServedNode<KvResult>, "staleness" | "status">;
  readonly kind: ClusterKind;
  readonly store: StoreService;
}

export class LocalState {
  constructor(private readonly options: LocalStateOptions) {}

  /** Whether keys may be missing that were there before: since its start, the node has not caught up with a leader. */
  get isPartial(): boolean {
    const { kind, store } = this.options;
    return kind.checkFeature("revisions") === undefined && !store.isReady;
  }

  /** Headers that say how far the node has applied, and when it heard from a leader. Call this before the read. */
  headers(): Record<string, string> {
    const { node } = this.options;
    const { applied, commit, leader, role, term } = node.status;
    const staleness = node.staleness();
    return {
      "metalraft-applied": String(applied),
      "metalraft-commit": String(commit),
      "metalraft-staleness": Number.isFinite(staleness) ? String(Math.ceil(staleness)) : "unknown",
      "metalraft-term": String(term),
      "metalraft-role": role,
      "metalraft-leader": String(leader),
    };
  }
}
