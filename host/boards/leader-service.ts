/**
 * The requests that a Node member serves for boards: the commands that they forward while it leads, and their requests
 * to join. It keeps each lane's latest response for its term, as a board does (firmware/node/rpc_server.c), so a
 * repeated command takes effect once.
 */

import { MemberRole, StatusCode } from "../core/abi.js";
import { BadConfigurationError, NotLeaderError, RaftError, TooLargeError } from "../node/errors.js";
import type { RaftNode } from "../node/raft-node.js";
import {
  encodeResponse,
  LEARNER_SUFFIX,
  RPC_LANES,
  RpcKind,
  type RpcRequest,
  type RpcResult,
  RpcStatus,
} from "../transport/udp/rpc-format.js";

const ADDRESS = /^[^\s,]+:\d{1,5}$/;

export interface LeaderServiceOptions {
  readonly node: Pick<RaftNode<unknown>, "status" | "members" | "roles" | "addMember">;
  /** Proposes a command on this node, and resolves with the index, the code and the result that a board's machine would have. */
  readonly propose: (command: Uint8Array) => Promise<RpcResult>;
  /** This member's status line, if others may ask for it. */
  readonly status?: () => object;
  readonly send: (to: number, message: Uint8Array) => void;
}

interface Lane {
  readonly request: RpcRequest;
  result?: RpcResult;
}

export class LeaderService {
  readonly #options: LeaderServiceOptions;
  /** The latest request of each requester's lane, with its response. Only members have lanes, so there are few. */
  readonly #lanes = new Map<string, Lane>();
  #term = 0;

  constructor(options: LeaderServiceOptions) {
    this.#options = options;
  }

  serve(request: RpcRequest): void {
    const { status } = this.#options;
    if (request.kind === RpcKind.STATUS && status)
      this.#respond(request, { payload: Buffer.from(JSON.stringify(status())) });
    else if (request.kind === RpcKind.JOIN) void this.#join(request).then((result) => this.#respond(request, result));
    else if (request.kind === RpcKind.PROPOSE && request.lane < RPC_LANES) this.#command(request);
  }

  #command(request: RpcRequest): void {
    const { node } = this.#options;
    const { role, term } = node.status;
    const leads = role === "LEADER" && term === request.term && node.members().some(({ id }) => id === request.from);
    if (leads && this.#term !== term) {
      this.#lanes.clear();
      this.#term = term;
    }
    const key = `${request.from} ${request.lane}`;
    const known = this.#lanes.get(key);
    const age =
      known === undefined
        ? -1
        : known.request.incarnation - request.incarnation || known.request.number - request.number;
    if (known !== undefined && age === 0) {
      if (known.result !== undefined) this.#respond(request, known.result);
    } else if (!leads) {
      this.#respond(request, { status: StatusCode.NOT_LEADER });
    } else if (known !== undefined && known.request.incarnation > request.incarnation) {
      this.#respond(request, { status: RpcStatus.OLD_INCARNATION, index: known.request.incarnation });
    } else if (age < 0) {
      const lane: Lane = { request };
      this.#lanes.set(key, lane);
      void this.#propose(lane);
    }
  }

  async #propose(lane: Lane): Promise<void> {
    lane.result = await this.#options.propose(lane.request.payload).catch((error) => ({ status: statusOf(error) }));
    this.#respond(lane.request, lane.result);
  }

  async #join({ from: id, payload }: RpcRequest): Promise<RpcResult> {
    const { node } = this.#options;
    const text = new TextDecoder().decode(payload);
    const promote = !text.endsWith(LEARNER_SUFFIX);
    const address = promote ? text : text.slice(0, -LEARNER_SUFFIX.length);
    const members = node.members();
    const known = members.find((member) => member.id === id);
    // A repeated request finds its learner. A voter of this id has lost its log, and must not come back.
    if (known !== undefined)
      return {
        status:
          (node.roles(id) & MemberRole.LEARNER) !== 0 && known.address === address
            ? StatusCode.OK
            : StatusCode.BAD_CONFIGURATION,
      };
    if (!ADDRESS.test(address)) return { status: StatusCode.BAD_CONFIGURATION };
    const leader = members.find((member) => member.id === node.status.leader);
    if (node.status.role !== "LEADER")
      return { status: StatusCode.NOT_LEADER, payload: new TextEncoder().encode(leader?.address) };
    return node.addMember({ id, address }, { promote }).then(
      () => ({ status: StatusCode.OK }),
      (error) => ({ status: statusOf(error) }),
    );
  }

  #respond(request: RpcRequest, result: RpcResult): void {
    const { id, leader, term } = this.#options.node.status;
    this.#options.send(request.from, encodeResponse(request, id, { ...result, leader, term }));
  }
}

function statusOf(error: unknown): number {
  if (!(error instanceof RaftError && error.definite)) return RpcStatus.UNKNOWN;
  if (error instanceof TooLargeError) return StatusCode.TOO_LARGE;
  if (error instanceof BadConfigurationError) return StatusCode.BAD_CONFIGURATION;
  return error instanceof NotLeaderError ? StatusCode.NOT_LEADER : StatusCode.BUSY;
}
