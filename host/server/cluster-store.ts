/** The store's service on a node of a cluster, with everything that it needs. */

import { guarded, guardOf } from "../kv/guard.js";
import type { KvMachine, KvResult } from "../kv/machine.js";
import type { RaftNode } from "../node/raft-node.js";
import type { SocketAddress } from "../transport/address.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import { storeRoutes } from "./api/peer/store-routes.js";
import type { Passwords } from "./auth/passwords.js";
import { UnknownRules, type UsersMemory } from "./auth/unknown-rules.js";
import { Administration, type AdministrationOptions } from "./cluster/administration.js";
import { Forwarder } from "./cluster/forwarder.js";
import { LeaderRouter } from "./cluster/leader-router.js";
import { LeaderSignal } from "./cluster/leader-signal.js";
import { type AdministeredNode, httpAddressOf } from "./cluster/served-node.js";
import type { MemberClient } from "./environment/member-client.js";
import type { ServerRuntime } from "./environment/runtime.js";
import type { Route } from "./net/http/route.js";
import { type BackendNode, NodeBackend } from "./service/node-backend.js";
import { RemovalMonitor } from "./service/removal-monitor.js";
import { KeyService, type KeyServiceOptions } from "./service/store-service.js";
import { VersionMonitor } from "./service/version-monitor.js";
import type { Tracer } from "./tracer.js";

export interface ClusterStoreOptions {
  readonly node: BackendNode & AdministeredNode & Pick<RaftNode<KvResult>, "maxCommandBytes">;
  readonly machine: KvMachine;
  /** Boards are members, or may become members: they have a small store, without revisions, watches and leases. */
  readonly hasBoards: boolean;
  /** For nodes that use TLS. */
  readonly credentials?: CredentialSource | undefined;
  /** Follows requests to the leader. */
  readonly tracer?: Tracer | undefined;
  readonly client: MemberClient;
  readonly runtime: ServerRuntime;
  /** What the node remembers of the cluster's users; left out if nothing outlives it. */
  readonly usersMemory?: UsersMemory | undefined;
  /** Called when this node learns that it was removed from the cluster. */
  readonly onRemoved?: (() => void) | undefined;
  /** The default time limit for a call, in ms. */
  readonly timeout: number;
  /** See {@link KeyServiceOptions}. */
  readonly passwords?: Passwords | undefined;
  readonly historyBytes: number;
  readonly quotaBytes: number;
}

/** The maximum length of another node's answer, in bytes. */
const MAX_ANSWER_BYTES = 64 << 10;
const BOARDS_OBJECTION =
  "this cluster is made for boards (--transport udp), whose store has no revisions, ranges, watches or leases: " +
  "use /v1/kv and /v1/txn, or a cluster of servers";

export class ClusterStore {
  /** The interface for protocols. */
  readonly service: KeyService;
  /** The members and the leader, for protocols. */
  readonly administration: Administration;
  /** The routes for the other nodes. */
  readonly routes: readonly Route[];
  readonly #leaders = new LeaderSignal();
  readonly #forwarder: Forwarder;
  readonly #levels: VersionMonitor | undefined;
  readonly #unknownRules: UnknownRules | undefined;
  readonly #removal: RemovalMonitor | undefined;

  constructor(options: ClusterStoreOptions) {
    const {
      client,
      credentials,
      hasBoards,
      machine,
      node,
      onRemoved,
      runtime,
      timeout,
      tracer,
      usersMemory,
      ...limits
    } = options;
    this.#forwarder = new Forwarder(node.status.id, MAX_ANSWER_BYTES, { client, credentials, tracer });
    const isRemoved = () => this.#removal?.isRemoved === true;
    const gateway = new LeaderRouter({
      node,
      isRemoved,
      forwarder: this.#forwarder,
      leaders: this.#leaders,
      addressOf: (id): SocketAddress | undefined => httpAddressOf(node, id),
      random: () => runtime.random(),
    });
    const expectCapable: AdministrationOptions["expectCapable"] = async (newcomers) =>
      this.#levels?.expectCapable(newcomers);
    this.administration = new Administration({ node, gateway, boards: undefined, expectCapable });
    const objection = (level: number) => (hasBoards ? BOARDS_OBJECTION : this.#levels?.objection(level));
    const isOpen = (level: number) => this.#levels?.isOpen(level) ?? false;
    const backend = new NodeBackend({ node, machine, gateway, isRemoved, objection, isOpen });
    if (!hasBoards) {
      const level = () => machine.space.level;
      const take = (request: Uint8Array) => backend.take(guarded(request, guardOf(machine.space.rules)));
      // If an older program is started on this folder, it stops at the snapshot, and does not skip the requests.
      const onRaised = () => void node.snapshot().catch(() => undefined);
      this.#levels = new VersionMonitor({ node, forwarder: this.#forwarder, level, onRaised, take });
    }
    if (!hasBoards && usersMemory !== undefined) {
      this.#unknownRules = new UnknownRules({
        ...{ node, forwarder: this.#forwarder, memory: usersMemory },
        rules: () => machine.space.rules,
        refresh: ({ deadline = runtime.now() + timeout, givesUp, signal }) =>
          backend.read("linearizable", { deadline, givesUp, signal }),
      });
    }
    const unknownRules = this.#unknownRules;
    this.service = new KeyService({ machine, backend, timeout, unknownRules, ...limits });
    if (!hasBoards) {
      const removed = () => {
        onRemoved?.();
        this.service.removed();
      };
      this.#removal = new RemovalMonitor({ node, forwarder: this.#forwarder, onRemoved: removed });
    }
    const { maxCommandBytes } = node;
    this.routes = hasBoards
      ? []
      : storeRoutes({ node, backend, gateway, maxCommandBytes, access: this.service.access, unknownRules });
  }

  /** Call this when the node follows another leader, or leads. */
  leaderChanged(): void {
    this.#leaders.changed();
    this.#levels?.run();
    this.#unknownRules?.leaderChanged();
    this.#removal?.look();
    this.service.leaderChanged();
  }

  /** Ends watches, and what is done regularly. Requests under way may still need the leader. */
  stop(): void {
    this.#levels?.stop();
    this.#removal?.stop();
    this.service.close();
  }

  /** Call this when all requests have been answered. */
  close(): void {
    this.#forwarder.close();
  }
}
