/**
 * The activation of users. Nodes that restart without a leader must be able to tell that their cluster has users (users-poll.ts). So before
 * the leader proposes to turn users on, every member that responds durably records that there may be some. A majority is necessary, and
 * enough: a member that is down must not keep a cluster open.
 *
 * A node deletes its record only on the leader's word that there are no users, and that no activation is in flight. An activation is
 * bound to its leader's term, so none that is older than this word can still take effect.
 */

import { succeeds } from "../../base/runtime.js";
import { unavailable } from "../../http/http-error.js";
import { jsonResponse } from "../../http/response.js";
import type { AuthStore } from "../../kv/auth/auth-store.js";
import type { RaftNode } from "../../node/raft-node.js";
import { ClusterError } from "../../port/cluster/cluster-error.js";
import type { ForwardedRequest, MemberResponse } from "../../port/cluster/forwarding.js";
import { httpAddressOf, isMajority } from "../../port/cluster/served-node.js";
import { USERS_PATH } from "../../port/net/http/forwarded-paths.js";
import type { Route } from "../../port/net/http/route.js";
import type { SocketAddress } from "../../transport/address.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import { type Forwarder, question } from "../cluster/forwarder.js";

/** A node's durable record of whether its cluster may have users. */
export interface UsersMemory {
  /** Whether the cluster may have users. */
  readonly hasUsers: boolean;
  keep(hasUsers: boolean): void;
  /** Records that there may be users, and resolves when the record is durable. */
  record(): Promise<void>;
}

export interface AuthActivationOptions {
  readonly node: Pick<RaftNode<unknown>, "configuration" | "isLeader" | "read" | "requests" | "status">;
  readonly forwarder: Pick<Forwarder, "send">;
  readonly memory: UsersMemory;
  /** This node's auth store. */
  readonly authStore: () => AuthStore;
  /** Called while users are being turned on, with the members that have not recorded it. */
  readonly onUnrecorded: (ids: readonly number[]) => void;
}

/** The time limit for a member's response, in ms. It may have to write to its disk. */
const RESPONSE_MS = 1000;

export class AuthActivation {
  /** The route at which other members read this node's record of users, or ask it to make one. */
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
  /** The number of activations that this node is carrying out. */
  #inFlight = 0;
  /** The end of the log after the last activation. An activation with an unknown outcome lies before it. */
  #proposed = { term: 0, index: 0 };
  /** How often this node was told to record users. A leader's "no users" from before the last time is void. */
  #records = 0;
  #isSettling = false;

  constructor(private readonly options: AuthActivationOptions) {
    options.node.requests.handle(RequestKind.HAS_NO_USERS, async () => Uint8Array.of(Number(await this.#isOpen())));
    options.node.requests.handle(RequestKind.RECORD_USERS, async () => Uint8Array.of(Number(await this.#record())));
  }

  /**
   * Proposes the entry that turns users on, once every member has recorded it or has failed to. Call it on the leader.
   * @throws {ClusterError} if no majority records it, or the leader or the members change before that
   */
  async run<Result>(propose: () => Promise<Result>): Promise<Result> {
    const { authStore, node, onUnrecorded } = this.options;
    const { term } = node.status;
    this.#inFlight++;
    try {
      const missing = await this.#recordAtMajority();
      if (node.status.term !== term) throw new ClusterError("not ready", "the leader has changed");
      if (missing.length > 0 && !authStore().isEnabled) onUnrecorded(missing);
      return await propose();
    } finally {
      this.#inFlight--;
      this.#proposed = { term: node.status.term, index: node.status.lastIndex };
    }
  }

  /**
   * Makes the records that are missing in a cluster below version 4. Call it on the leader, before it raises the cluster version.
   * @throws if that fails
   */
  async completeRecords(): Promise<void> {
    const { authStore, node } = this.options;
    await node.read("index");
    if (authStore().isEnabled) await this.#recordAtMajority();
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
    return await this.#askOverRaft(leader, RequestKind.HAS_NO_USERS);
  }

  /** Asks a member over the Raft connection, which may work although its HTTP address leads elsewhere. */
  #askOverRaft(id: number, kind: number): Promise<boolean> {
    const { requests } = this.options.node;
    return requests.request(id, kind, new Uint8Array(0), { timeout: RESPONSE_MS }).then(
      ([isYes]) => isYes === 1,
      () => false,
    );
  }

  /**
   * Has the members record that the cluster may have users.
   * @returns the members that have not recorded it
   * @throws {ClusterError} if the others are no majority
   */
  async #recordAtMajority(): Promise<number[]> {
    const { node } = this.options;
    const { index, members } = node.configuration();
    const recorded: number[] = [];
    const missing = () => members.map(({ id }) => id).filter((id) => !recorded.includes(id));
    const round = (record: (id: number) => Promise<boolean>) =>
      Promise.all(missing().map(async (id) => (await record(id)) && recorded.push(id)));
    await round((id) => this.#recordAt(id));
    if (!isMajority(members, recorded))
      await round(async (id) => id !== node.status.id && (await this.#askOverRaft(id, RequestKind.RECORD_USERS)));
    if (node.configuration().index !== index) throw new ClusterError("not ready", "the members have changed");
    if (isMajority(members, recorded)) return missing();
    const reason = `no majority has recorded that there will be users: node ${missing().join(", ")} did not`;
    throw new ClusterError("not ready", `${reason}. Check that they run, and that their disks have room`);
  }

  /**
   * Has one member record that the cluster may have users.
   * @returns whether the member has recorded it
   */
  async #recordAt(id: number): Promise<boolean> {
    if (id === this.options.node.status.id) return await this.#record();
    const response = await this.#send(id, { ...question(USERS_PATH), method: "POST" });
    return fieldOf(response, "id") === id;
  }

  #record(): Promise<boolean> {
    this.#records++;
    return succeeds(this.options.memory.record());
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
