/** The etcd release that this API reports. Clients choose their features by it. */

export const ETCD_VERSION = "3.7.0";
/** The minor release, as the cluster agrees on it. */
export const ETCD_CLUSTER_VERSION = "3.7.0";
