/** The monitors that run beside a server, and log what its operator should know. */

import type { NodeTransport } from "../../client/node-transport.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { ServerRuntime } from "../../port/runtime.js";
import type { SocketAddress } from "../../transport/address.js";
import { formatCluster } from "../../transport/tcp/hello.js";
import { CertificateExpiryMonitor } from "../../transport/tls/certificate-expiry.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import { type DiskSpace, DiskSpaceMonitor } from "../observe/monitors/disk-space.js";
import type { NodeEvents } from "../observe/monitors/node-events.js";
import { OwnAddressMonitor } from "../observe/monitors/own-address.js";
import { PeerMonitor } from "../observe/monitors/peers.js";
import { StoreSpaceMonitor } from "../observe/monitors/store-space.js";

export interface Monitor {
  start(runtime: ServerRuntime): void;
  stop(): void;
}

/** A monitor is left out if its source is undefined. */
export interface MonitorSources {
  readonly cluster: bigint;
  readonly listen: SocketAddress | undefined;
  readonly http: SocketAddress;
  readonly node: Pick<RaftNode<unknown>, "members" | "status">;
  readonly events: NodeEvents;
  readonly adminTransport: NodeTransport;
  readonly credentials: Credentials | undefined;
  readonly diskSpace: (() => Promise<DiskSpace>) | undefined;
  /** Why nothing can be added to the store; undefined while it has room. */
  readonly checkStoreSpace: () => string | undefined;
  readonly connected: (() => readonly number[]) | undefined;
}

export function createMonitors(sources: MonitorSources): Monitor[] {
  const { cluster, connected, credentials, diskSpace, events, adminTransport, http, listen, node } = sources;
  const { id } = node.status;
  const monitors = [
    diskSpace && new DiskSpaceMonitor({ measure: diskSpace, onNearlyFull: (space) => events.nearlyFull(space) }),
    new StoreSpaceMonitor({
      problem: sources.checkStoreSpace,
      onFull: (problem) => events.storeFull(problem),
      onRoom: () => events.storeHasRoom(),
    }),
    listen &&
      new OwnAddressMonitor({
        id,
        cluster: formatCluster(cluster),
        listen,
        http,
        adminTransport,
        // Without a leader, there may be a newer configuration.
        configured: () => (node.status.leader === 0 ? undefined : node.members().find((one) => one.id === id)?.address),
        onWrong: (configured, command) => events.wrongAddress(configured, command),
      }),
    connected &&
      new PeerMonitor({
        members: () => node.members().flatMap((member) => (member.id === id ? [] : [member.id])),
        connected,
        onConnected: (peer) => events.peerConnected(peer),
        onLost: (peer) => events.peerLost(peer),
      }),
    credentials && { start: () => credentials.start(), stop: () => credentials.stop() },
    credentials &&
      new CertificateExpiryMonitor({
        current: () => credentials.current,
        onEndingSoon: (end, days) => events.certificatesEnd(end, days),
      }),
  ];
  return monitors.filter((monitor) => monitor !== undefined);
}
