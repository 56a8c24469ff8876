/** The release of etcd whose API this is: clients ask for it, and rely on what came with it. */

export const ETCD_VERSION = "3.7.0";
/** The minor release, as the cluster agrees on it. */
export const ETCD_CLUSTER_VERSION = "3.7.0";
