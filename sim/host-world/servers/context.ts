/** The interfaces between the parts of a world of servers. */

import type { CoreModule } from "../../../host/core/module.js";
import type { Server } from "../../../host/server/server.js";
import type { NodeId } from "../../../host/traits/transport.js";
import type { ClusterIds } from "../../../host/transport/cluster-identity.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { World } from "../kernel/world.js";
import type { ServerWorldSettings } from "./settings.js";

export interface ServerContext extends World {
  readonly settings: ServerWorldSettings;
  readonly module: CoreModule;
  /** The immortal process of all clients and operators. No partition cuts it off. */
  readonly outside: Incarnation;
  /** Notes that something is about to happen to a machine, so that it is checked after the event. */
  touched(host: Addressee): void;
  /** Records a line that a server has written to its log. */
  logged(line: string): void;
}

/** A machine, as the network sees it. */
export interface Addressee {
  readonly id: number;
  /** The identity of the machine's cluster, as its last server knew it; 0n if it knew none. */
  readonly identity: bigint;
  /** The machine's server, from the moment at which that listens. */
  readonly endpoint: Endpoint | undefined;
}

/** A server that listens. */
export interface Endpoint {
  readonly server: Server;
  readonly incarnation: Incarnation;
  readonly raft: RaftEndpoint;
  /** For each open HTTP connection, a function that resets it when the server ends. */
  readonly connections: Set<() => void>;
}

export interface RaftEndpoint {
  readonly id: NodeId;
  ids(): ClusterIds;
  /** Accepts a connection that a peer has opened, which carries messages in both directions. */
  accept(peer: NodeId, host: Addressee): void;
}

/** Resolves a host name for a machine; undefined if the name leads nowhere. */
export type Resolver = (name: string) => Addressee | undefined;
