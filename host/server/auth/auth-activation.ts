/**
 * The activation of users. A node that restarts alone cannot ask whether its cluster has users, so it must have recorded that before.
 * So before the leader proposes to turn users on, every member that responds durably records that there may be some. A majority is
 * enough to go on: a member that is down must not keep a cluster open.
 *
 * A node deletes its record only on the leader's word that there are no users, and that no activation is in flight. An activation is
 * bound to its leader's term, so none that is older than this word can still take effect.
 */

import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { SocketAddress } from "../../transport/address.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import { ClusterError } from "../cluster/cluster-error.js";
import { type ForwardedRequest, type Forwarder, question } from "../cluster/forwarder.js";
import { httpAddressOf } from "../cluster/served-node.js";
import type { MemberResponse } from "../environment/member-client.js";
import { ACCESS_PATH, USERS_PATH } from "../net/http/forwarded-paths.js";
import { unavailable } from "../net/http/http-error.js";
import { jsonResponse } from "../net/http/response.js";
import type { Route } from "../net/http/route.js";

/** The fact that a node keeps across restarts. */
export interface UsersMemory {
  /** Whether the cluster may have users. */
  readonly hasUsers: boolean;
  keep(hasUsers: boolean): void;
  /** Keeps that there may be users, and resolves when that survives a power failure. */
  record(): Promise<void>;
}

export interface AuthActivationOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "isLeader" | "read" | "requests" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly memory: UsersMemory;
  /** This node's auth store. */
  readonly authStore: () => AuthStore;
  /** Users are being turned on, and these members have not recorded it. */
  readonly onUnrecorded: (ids: readonly number[]) => void;
}

/** The time limit for a member's response, in ms. It may have to write to its disk. */
const RESPONSE_MS = 1000;
/** The response of a release without {@link USERS_PATH}. */
const NOT_FOUND = 404;

export class AuthActivation {
  /** For the other members. */
  readonly route: Route = {
    name: "users-record",
    path: USERS_PATH,
    // Where there are users, a record changes nothing. Where there are none, everybody may do everything.
    access: "everybody",
    methods: {
      GET: async () => jsonResponse(200, { open: await this.#isOpen(), recorded: this.options.memory.hasUsers }),
      POST: async () => {
        if (!(await this.#record())) throw unavailable("not ready", "this node cannot write to its data directory");
        return jsonResponse(200, { id: this.options.node.status.id });
      },
    },
  };
  /** The activations that this node is carrying out. */
  #inFlight = 0;
  /** The end of the log after the last one. An entry with an unknown outcome lies before it. */
  #proposed = { term: 0, index: 0 };
  /** How often this node was told to record. A leader's word from before the last time is void. */
  #records = 0;
  #isSettling = false;

  constructor(private readonly options: AuthActivationOptions) {
    options.node.requests.handle(RequestKind.HAS_NO_USERS, async () => Uint8Array.of(Number(await this.#isOpen())));
  }

  /**
   * Proposes the entry that turns users on, once every member has recorded it or has failed to. Call it on the leader.
   * @throws {ClusterError} if the leader changes before that
   */
  async run<Result>(propose: () => Promise<Result>): Promise<Result> {
    const { authStore, node, onUnrecorded } = this.options;
    const { term } = node.status;
    this.#inFlight++;
    try {
      const ids = node.configuration().members.map(({ id }) => id);
      const recorded = await Promise.all(ids.map((id) => this.#recordAt(id)));
      const missing = ids.filter((_, at) => !recorded[at]);
      if (node.status.term !== term) throw new ClusterError("not ready", "the leader has changed");
      if (missing.length > 0 && !authStore().isEnabled) onUnrecorded(missing);
      return await propose();
    } finally {
      this.#inFlight--;
      this.#proposed = { term: node.status.term, index: node.status.lastIndex };
    }
  }

  /** Deletes this node's record if the leader says that there are no users. Never rejects. */
  async settle(): Promise<void> {
    const { authStore, memory, node } = this.options;
    if (this.#isSettling || !memory.hasUsers || authStore().isEnabled || node.status.leader === 0) return;
    const records = this.#records;
    this.#isSettling = true;
    const isOpen = await (node.isLeader ? this.#isOpen() : this.#askLeader());
    this.#isSettling = false;
    if (isOpen && records === this.#records && !authStore().isEnabled) memory.keep(false);
  }

  /** Takes over a member's record. Without a leader, that member can say no more about the users. Never rejects. */
  async learnFrom(address: SocketAddress, timeout: number): Promise<void> {
    const { forwarder, memory } = this.options;
    const outcome = await forwarder.send(address, question(USERS_PATH), timeout);
    if (outcome.kind === "answer" && fieldOf(outcome.response, "recorded") === true) memory.keep(true);
  }

  /** Whether this node leads a cluster that has no users, and is not getting any. */
  async #isOpen(): Promise<boolean> {
    const { authStore, node } = this.options;
    if (!node.isLeader || authStore().isEnabled) return false;
    const { term } = node.status;
    try {
      await node.read("index");
    } catch {
      return false;
    }
    const isUndecided = this.#proposed.term === term && node.status.applied < this.#proposed.index;
    return node.status.term === term && this.#inFlight === 0 && !isUndecided && !authStore().isEnabled;
  }

  async #askLeader(): Promise<boolean> {
    const { leader } = this.options.node.status;
    // Without an HTTP address for each member, a cluster cannot get users.
    if (httpAddressOf(this.options.node, leader) === undefined)
      return this.options.node.configuration().members.some(({ id }) => id === leader);
    const response = await this.#send(leader, question(USERS_PATH));
    const isOpen = fieldOf(response, "open");
    if (isOpen !== undefined) return isOpen === true;
    if (response?.status !== NOT_FOUND) return await this.#askOverRaft(leader);
    // A leader of an older release prepares nobody. The first release has no users at all.
    const status = (await this.#send(leader, question(ACCESS_PATH)))?.status;
    return status === 200 || status === NOT_FOUND;
  }

  /** Raft's connection may work although the leader's HTTP address leads elsewhere. */
  #askOverRaft(leader: number): Promise<boolean> {
    const { requests } = this.options.node;
    return requests.request(leader, RequestKind.HAS_NO_USERS, new Uint8Array(0), { timeout: RESPONSE_MS }).then(
      ([isOpen]) => isOpen === 1,
      () => false,
    );
  }

  /** @returns whether the member has recorded it */
  async #recordAt(id: number): Promise<boolean> {
    if (id === this.options.node.status.id) return await this.#record();
    const response = await this.#send(id, { ...question(USERS_PATH), method: "POST" });
    return fieldOf(response, "id") === id;
  }

  #record(): Promise<boolean> {
    this.#records++;
    return this.options.memory.record().then(
      () => true,
      () => false,
    );
  }

  async #send(id: number, request: ForwardedRequest): Promise<MemberResponse | undefined> {
    const address = httpAddressOf(this.options.node, id);
    const outcome = address && (await this.options.forwarder.send(address, request, RESPONSE_MS));
    return outcome?.kind === "answer" ? outcome.response : undefined;
  }
}

/** A field of a successful response; undefined for any other. */
function fieldOf(response: MemberResponse | undefined, name: string): unknown {
  try {
    return response?.status === 200 ? JSON.parse(response.body.toString())[name] : undefined;
  } catch {
    return undefined;
  }
}
