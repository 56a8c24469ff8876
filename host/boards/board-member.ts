/**
 * A Node process as a member of a cluster of boards that run a `.wasm` machine. It has the boards' datagrams, plan, commands and
 * snapshots, which have no sessions: so, as on a board, a command's outcome may be unknown. Its log is on a disk.
 */

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { expectNodeId, expectObject, expectText } from "../base/checks.js";
import { warnOfUnknownOptions } from "../base/warning.js";
import type { MemberInfo } from "../core/configuration.js";
import type { ClusterContext } from "../member/context.js";
import { BoardIdentityFile } from "../member/directory/identity-file.js";
import { listIfThere } from "../member/directory/kind.js";
import { expectOwnDirectory } from "../member/directory/lock.js";
import { MemberRecord, NO_FACTS, ROSTER_FILE } from "../member/directory/record.js";
import { GatedTransport } from "../member/gate.js";
import { bootstrapMembers, MemberLifecycle } from "../member/lifecycle.js";
import {
  exposureNotice,
  isExposed,
  type MemberNotice,
  removalNotice,
  TORN_TAIL,
  warnUnlessRoutine,
} from "../member/notices.js";
import { PROCESS_RUNTIME } from "../member/runtime.js";
import { BusyError, CorruptError, NodeFailedError, NotLeaderError, RaftError, StoppedError } from "../node/errors.js";
import type { NodeNotice, RaftNodeOptions } from "../node/options.js";
import { ownerIn } from "../node/owner.js";
import { RaftNode } from "../node/raft-node.js";
import { NodeFileSystem } from "../storage/fs/node-file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import { RealTimers } from "../timer/real.js";
import type { EntryPosition, StateMachine } from "../traits/machine.js";
import type { NodeId } from "../traits/transport.js";
import { parseAddress } from "../transport/address.js";
import type { Notice } from "../transport/notice.js";
import { KeyFile } from "../transport/udp/aead/keys.js";
import { finalOrNone } from "../transport/udp/identity.js";
import { RpcClient } from "../transport/udp/rpc-client.js";
import { RpcKind } from "../transport/udp/rpc-format.js";
import { UdpTransport } from "../transport/udp/udp.js";
import { MAX_INPUT_BYTES } from "../wasm-machine/layout.js";
import { CallCode, MachineTrapError, type WasmProgram } from "../wasm-machine/program.js";
import { type Data, fromBytes, type SameKind, toBytes, type WasmMachine } from "../wasm-machine/wasm-machine.js";
import { LabelledLog } from "./labelled-log.js";
import { LeaderService } from "./leader-service.js";
import { BOARD_CAPACITY } from "./plan.js";
import { responseOf } from "./rpc-outcome.js";

/** ms between two attempts while there is no leader, or it is busy. */
const RETRY_MS = 50;

export interface BoardMemberOptions extends Pick<RaftNodeOptions<unknown>, "onFailure" | "onLeader"> {
  readonly id: NodeId;
  /** The boards' cluster id. Default 1, as theirs. */
  readonly cluster?: bigint;
  /** "host:port" of this member's UDP socket. */
  readonly listen: string;
  /** The directory for the log and the snapshots; created if necessary. */
  readonly data: string;
  /** The initial members by id, as the boards have them. Without this, the member waits to be added. At later starts,
   * the addresses override those of the log. */
  readonly members?: Readonly<Record<NodeId, string>>;
  /** The file of the cluster's key for datagrams. */
  readonly keyFile?: string;
  /** The boards' election timeout in ms. Default 1000, as theirs. */
  readonly electionTimeout?: number;
  /** The state has changed, up to this index. */
  readonly onChange?: (index: number) => void;
  /** Receives the notices of the transport, the node and the member. Without it, a problem becomes a process warning. */
  onNotice?(notice: (Notice | NodeNotice | MemberNotice) & { readonly peer?: NodeId }): void;
}

const OPTIONS = Object.keys({
  id: 0,
  cluster: 0,
  listen: 0,
  data: 0,
  members: 0,
  keyFile: 0,
  electionTimeout: 0,
  onChange: 0,
  onNotice: 0,
  onFailure: 0,
  onLeader: 0,
} satisfies Record<keyof BoardMemberOptions, 0>);

/** The outcome of a command, in the form that boards exchange. */
interface Applied {
  readonly index: number;
  readonly code: number;
  readonly payload: Uint8Array;
}

/** The machine with the boards' snapshot: the SHA-256 of its file, and then its state. */
class BoardMachine implements StateMachine<Applied> {
  readonly state: Uint8Array;
  readonly #sha256: Buffer;

  constructor(
    readonly program: WasmProgram,
    private readonly changed: () => void,
  ) {
    this.state = program.initialState();
    this.#sha256 = Buffer.from(program.sha256, "hex");
  }

  apply(command: Uint8Array, { index }: EntryPosition): Applied {
    this.changed();
    try {
      return { index, code: CallCode.OK, payload: this.program.apply(this.state, command, index) };
    } catch (error) {
      if (error instanceof MachineTrapError) return { index, code: error.code, payload: new Uint8Array(0) };
      throw error;
    }
  }

  snapshot(): Uint8Array {
    return Buffer.concat([this.#sha256, this.state]);
  }

  restore(snapshot: Uint8Array): void {
    const { length } = this.#sha256;
    if (snapshot.length !== length + this.state.length || !this.#sha256.equals(snapshot.subarray(0, length))) {
      throw new Error(
        "the snapshot is that of another machine: go back to that one, or join with an empty directory and a new id",
      );
    }
    this.state.set(snapshot.subarray(length));
    this.changed();
  }
}

export class BoardMember {
  /** The node below, for its status and for changes of members. */
  readonly node: RaftNode<Applied>;
  readonly #machine: BoardMachine;
  readonly #identityFile: BoardIdentityFile;
  readonly #rpc: RpcClient;
  readonly #lifecycle: MemberLifecycle;
  readonly #record: MemberRecord;
  /** The members that the directory names as the initial ones. */
  readonly #initial: readonly NodeId[] | undefined;
  readonly #running = new AbortController();
  /** ms that a call may take, as on a board. */
  readonly #timeout: number;

  /** Use {@link startBoardMember}. */
  constructor(machine: WasmMachine, options: BoardMemberOptions) {
    const {
      cluster = 1n,
      data,
      electionTimeout = 1000,
      id,
      keyFile,
      members = {},
      onChange,
      onFailure,
      onLeader,
      onNotice = warnUnlessRoutine,
    } = options;
    const fileSystem = new NodeFileSystem();
    expectOwnDirectory(data, { kind: "board member", cluster, id }, fileSystem);
    const storage = new LabelledLog(
      { directory: data, onNotice: () => onNotice(TORN_TAIL) },
      `wasm ${machine.program.sha256}`,
    );
    const hasFiles = listIfThere(data, fileSystem).length > 0;
    this.#record = new MemberRecord(new OwnerFile(data, fileSystem, ROSTER_FILE), NO_FACTS);
    if (hasFiles) this.#record.load();
    this.#initial = hasFiles ? ownerIn(storage.owner)?.members : undefined;
    if (keyFile === undefined && isExposed(parseAddress(options.listen).host))
      onNotice(exposureNotice(options.listen, "keyFile"));
    this.#identityFile = new BoardIdentityFile(data);
    const transport = new UdpTransport({
      ...parseAddress(options.listen),
      id,
      cluster,
      machine: `wasm ${machine.program.sha256}`,
      identity: { node: () => this.node, store: this.#identityFile },
      maxMessageBytes: BOARD_CAPACITY.maxMessage,
      keys: keyFile === undefined ? undefined : new KeyFile(keyFile),
      onNotice,
    });
    const send = (to: NodeId, message: Uint8Array) => transport.send(to, message);
    let isNotifying = false;
    this.#machine = new BoardMachine(machine.program, () => {
      if (isNotifying || onChange === undefined) return;
      isNotifying = true;
      setImmediate(() => {
        isNotifying = false;
        onChange(this.node.status.applied);
      });
    });
    this.#timeout = 5 * Math.max(electionTimeout, 1000);
    this.#rpc = new RpcClient({ id, cluster, send, incarnation: Date.now() });
    const listed = Object.entries(members).map(([member, address]) => ({ id: Number(member), address }));
    const gate = new GatedTransport(transport, PROCESS_RUNTIME, listed);
    const heartbeat = Math.ceil(electionTimeout / 10);
    this.node = new RaftNode({
      id,
      cluster,
      members: bootstrapMembers(listed, this.#initial),
      joins: options.members === undefined,
      strictMembers: true,
      machine: this.#machine,
      comparedState: () => [this.#machine.snapshot()],
      transport: gate,
      storage,
      snapshots: new DiskSnapshotStore({ directory: data }),
      timers: new RealTimers(),
      capacity: {
        ...BOARD_CAPACITY,
        electionTimeout,
        electionJitter: electionTimeout,
        heartbeat,
      },
      proposalTimeout: this.#timeout,
      onLeader: (leader, term) => {
        if (leader !== 0) this.#rpc.leaderChanged(term);
        this.#lifecycle.leaderChanged();
        onLeader?.(leader, term);
      },
      onNotice: (notice) => {
        this.#lifecycle.noticed(notice);
        onNotice(notice);
      },
      ...(onFailure && { onFailure }),
    });
    void this.node.stopped.then(() => this.#running.abort());
    this.#lifecycle = this.#createLifecycle(options, listed, {
      transport: gate,
      electionTimeout,
      heartbeat,
      notice: onNotice,
    });
    const service = new LeaderService({ node: this.node, send, propose: (command) => this.node.propose(command) });
    this.#rpc.onRequest((request) => service.serve(request));
    transport.onRpc((message) => this.#rpc.received(message));
  }

  /** @internal */
  async start(): Promise<void> {
    await this.node.start();
    try {
      await this.#lifecycle.start(this.#initial);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** The SHA-256 of the state in hexadecimal, as in a board's `status`. */
  get digest(): string {
    return createHash("sha256").update(this.#machine.snapshot()).digest("hex");
  }

  /** The identity of the cluster, as in a board's `status`; 0 until this member has it. */
  get identity(): number {
    return finalOrNone(this.#identityFile.boardIdentity);
  }

  /**
   * Proposes a command, whichever member leads.
   * @returns the result, as text if the command is
   * @throws {MachineTrapError} if the machine trapped
   * @throws {RaftError} whose `definite` says whether the command certainly did not take effect
   * @example await member.propose("set 21.5");
   */
  async propose<Input extends Data>(command: Input): Promise<SameKind<Input>> {
    const bytes = toBytes(command);
    if (bytes.length > MAX_INPUT_BYTES) throw new MachineTrapError(CallCode.INPUT_TOO_LONG);
    const { code, payload } = await this.#retry((timeout) =>
      this.node.isLeader ? this.node.propose(bytes) : this.#forward(bytes, timeout),
    );
    if (code !== CallCode.OK) throw new MachineTrapError(code);
    return fromBytes(command, payload);
  }

  /**
   * Queries the machine: linearizably, or as this member has it.
   * @throws {MachineTrapError | RaftError}
   * @example await member.query("", { consistency: "local" });
   */
  async query<Input extends Data>(
    query: Input,
    { consistency }: { readonly consistency?: "linearizable" | "local" } = {},
  ): Promise<SameKind<Input>> {
    const bytes = toBytes(query);
    if (this.node.isCorrupt) throw new CorruptError();
    if (consistency !== "local") await this.#retry(() => this.node.read("index"));
    return fromBytes(query, this.#machine.program.query(this.#machine.state, bytes));
  }

  /**
   * Hands over the leadership, and stops. It stays a member.
   * @example await member.stop();
   */
  async stop(): Promise<void> {
    this.#running.abort();
    await this.#record.idle();
    await this.node.close({ handOver: true }).finally(() => this.#rpc.close());
  }

  #createLifecycle(
    { id, members, onFailure }: BoardMemberOptions,
    listed: readonly MemberInfo[],
    parts: Pick<ClusterContext, "electionTimeout" | "heartbeat" | "notice" | "transport">,
  ): MemberLifecycle {
    const { signal } = this.#running;
    const context = { ...parts, id, node: this.node, record: this.#record, runtime: PROCESS_RUNTIME, signal };
    return new MemberLifecycle(context, {
      release: undefined,
      joins: members === undefined,
      listed,
      address: members?.[id],
      hasIdentity: () => this.identity !== 0,
      readmitsLearners: true,
      mayBeMute: () => true,
      onFailure: (cause) => this.#fail(cause, onFailure),
    });
  }

  #fail(cause: Error, onFailure: BoardMemberOptions["onFailure"]): void {
    const error = new NodeFailedError(cause.message, { cause });
    const report = () => {
      if (onFailure === undefined) throw error;
      onFailure(error);
    };
    this.stop().then(report, report);
  }

  /** Repeats an attempt for as long as it certainly has had no effect. */
  async #retry<Result>(attempt: (timeout: number) => Promise<Result>): Promise<Result> {
    for (const deadline = performance.now() + this.#timeout; ; await sleep(RETRY_MS)) {
      try {
        if (!this.node.status.running) throw new StoppedError("the member has stopped");
        if (this.#lifecycle.isRemoved) throw new StoppedError(removalNotice(this.node.status.id).message);
        return await attempt(Math.max(deadline - performance.now(), RETRY_MS));
      } catch (error) {
        const passes = error instanceof RaftError && error.definite && !(error instanceof StoppedError);
        if (!passes || performance.now() >= deadline) throw error;
      }
    }
  }

  async #forward(payload: Uint8Array, timeout: number): Promise<Applied> {
    const { leader, term } = this.node.status;
    if (leader === 0) throw new NotLeaderError(0);
    const outcome = await this.#rpc.request({ to: leader, kind: RpcKind.PROPOSE, term, payload, timeout });
    try {
      return responseOf(outcome, { to: leader, bytes: payload.length, maxBytes: this.node.maxCommandBytes });
    } catch (error) {
      // It is the leader that has stopped, and another one will follow.
      throw error instanceof StoppedError ? new BusyError() : error;
    }
  }
}

/**
 * Starts a member of a cluster of boards. It does not wait for a leader: commands and queries do.
 * @example
 * const member = await startBoardMember(await loadMachine("thermostat.wasm"), { id: 4, listen: "192.168.1.10:7400", data: "data/4" });
 * // On the leading board: learner 4 192.168.1.10:7400
 * await member.propose("set 21.5");
 */
export async function startBoardMember(machine: WasmMachine, options: BoardMemberOptions): Promise<BoardMember> {
  if (machine?.program === undefined) throw new TypeError("boards run .wasm machines: give the result of loadMachine");
  expectObject("the options of startBoardMember", options);
  warnOfUnknownOptions("startBoardMember", options, OPTIONS);
  expectNodeId("id", options.id);
  expectText("listen", options.listen);
  expectText("data", options.data);
  const member = new BoardMember(machine, options);
  await member.start();
  return member;
}
