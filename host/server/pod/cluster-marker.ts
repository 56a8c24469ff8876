/**
 * The cluster marker: a text outside the pods' volumes, which says that the StatefulSet has had a cluster. Without it, a first pod whose
 * volume is lost looks like a new installation, unless another pod with data runs.
 *
 * The text is the cluster's identity, followed by the backup that the pods' settings name, if there is one.
 */

import { formatCluster, NO_IDENTITY } from "../../transport/cluster-identity.js";

/** The storage of the cluster marker, outside the pods' volumes. Neither method rejects. */
export interface MarkerStore {
  /** The text: "" if there is none, undefined while the store does not respond. */
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
  /** The command with which an operator deletes the text. */
  readonly clearCommand: string;
}

export class ClusterMarker {
  /** @param backup the file from which a new cluster would be restored */
  constructor(
    private readonly store: MarkerStore,
    private readonly backup?: string,
  ) {}

  /** Why no cluster may be created; undefined if one may. */
  async checkBootstrap(): Promise<string | undefined> {
    const text = await this.store.read();
    if (text === undefined) return "Kubernetes does not say whether this StatefulSet has had a cluster";
    const [identity, ...backup] = text.split(" ");
    // Only a backup that was named after the last cluster ran is an order to restore. Any other is a leftover setting.
    if (text === "" || (this.backup !== undefined && this.backup !== backup.join(" "))) return undefined;
    return (
      `this StatefulSet has had the cluster ${identity}, and this pod's volume is empty. If other volumes have its data, scale up to ` +
      `their pods. To give that data up and begin anew, run: ${this.store.clearCommand}`
    );
  }

  /** Records the cluster, unless the store has it already. */
  async keep(identity: bigint): Promise<void> {
    if (identity === NO_IDENTITY) return;
    const text = [formatCluster(identity), ...(this.backup === undefined ? [] : [this.backup])].join(" ");
    const found = await this.store.read();
    if (found !== undefined && found !== text) await this.store.write(text);
  }
}
