/**
 * A Node process as a member of a cluster of boards that run a `.wasm` machine. It has the boards' datagrams, plan, commands and
 * snapshots. Its log is on a disk.
 */

import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { expectNodeId, expectObject, expectText } from "../base/checks.js";
import { sleep, succeeds } from "../base/runtime.js";
import { expectKnownOptions } from "../base/warning.js";
import type { MemberInfo } from "../core/configuration.js";
import type { ClusterContext } from "../member/context.js";
import { BoardIdentityFile } from "../member/directory/identity-file.js";
import { expectOwnDirectory } from "../member/directory/lock.js";
import { hasLog } from "../member/directory/node-record.js";
import { MemberRecord, NO_FACTS, ROSTER_FILE } from "../member/directory/record.js";
import { GatedTransport } from "../member/gate.js";
import { bootstrapMembers, MemberLifecycle } from "../member/lifecycle.js";
import { type MemberNotice, removalNotice, warnUnlessRoutine } from "../member/notices.js";
import { PROCESS_RUNTIME } from "../member/runtime.js";
import { NodeFailedError } from "../node/errors.js";
import type { NodeNotice, RaftNodeOptions } from "../node/options.js";
import { ownerIn } from "../node/owner.js";
import { RaftNode } from "../node/raft-node.js";
import type { Callers } from "../replica/api.js";
import { listIfThere } from "../storage/fs/directory-kind.js";
import { NodeFileSystem } from "../storage/fs/node-file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import { DiskSnapshotStore } from "../storage/snapshot/disk.js";
import { RealTimers } from "../timer/real.js";
import type { NodeId } from "../traits/transport.js";
import { parseAddress } from "../transport/address.js";
import { isExposed } from "../transport/exposure.js";
import type { Notice } from "../transport/notice.js";
import { KeyFile } from "../transport/udp/aead/keys.js";
import { finalOrNone } from "../transport/udp/identity.js";
import { RpcClient } from "../transport/udp/rpc-client.js";
import { isFetch } from "../transport/udp/rpc-format.js";
import { UdpTransport } from "../transport/udp/udp.js";
import type { MachineFile } from "../wasm-machine/file.js";
import type { Call } from "../wasm-machine/schema.js";
import {
  type AnyWasmMachine,
  type Data,
  fromBytes,
  type SameKind,
  toBytes,
  type WasmMachine,
} from "../wasm-machine/wasm-machine.js";
import { type BoardCallOptions, BoardCalls, type BoardQueryOptions } from "./board-calls.js";
import { type Applied, BoardMachine } from "./board-machine.js";
import { ClusterClock } from "./cluster-clock.js";
import { type DeployOptions, type DeployParts, deploy } from "./deployment/deploy.js";
import { Deployment, type DeploymentOptions } from "./deployment/deployment.js";
import { MachineFiles } from "./deployment/machine-files.js";
import type { DeploymentProgress } from "./deployment/progress.js";
import { joinAsLearner } from "./join.js";
import { LabelledLog } from "./labelled-log.js";
import { LeaderService } from "./leader-service.js";
import { MachineDuties } from "./machine-duties.js";
import { BoardOperations } from "./operations.js";
import { BOARD_CAPACITY, BOARD_SNAPSHOTS } from "./plan.js";
import { RemovalProbe } from "./removal-probe.js";

/** The options of `startBoardMember`. */
export interface BoardMemberOptions extends Pick<RaftNodeOptions<unknown>, "onFailure" | "onLeader"> {
  readonly id: NodeId;
  /** The boards' cluster id. The default is 1, as on the boards. */
  readonly cluster?: bigint;
  /** "host:port" of this member's UDP socket. */
  readonly listen: string;
  /** The directory for the log and the snapshots; created if necessary. */
  readonly data: string;
  /** The initial members by id, as the boards have them. Without this, the member waits to be added. At later starts,
   * the addresses override those of the log. */
  readonly members?: Readonly<Record<NodeId, string>>;
  /**
   * In place of `members`: "host:port" of any running member. A member without data asks that member to add it as a
   * learner.
   */
  readonly join?: string;
  /** The file of the cluster's key for datagrams. It is needed beyond loopback, and for deployments. */
  readonly keyFile?: string;
  /** Allows `listen` beyond loopback without `keyFile`, so that anyone can command the cluster. Default: METALRAFT_INSECURE. */
  readonly insecure?: boolean | undefined;
  /** The boards' election timeout in ms. The default is 1000, as on the boards. */
  readonly electionTimeout?: number;
  /** Called after each state change, with the last applied log index. */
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
  join: 0,
  keyFile: 0,
  insecure: 0,
  electionTimeout: 0,
  onChange: 0,
  onNotice: 0,
  onFailure: 0,
  onLeader: 0,
} satisfies Record<keyof BoardMemberOptions, 0>);

/** The ms that a stop gives a pending change of members. */
const CHANGE_WAIT_MS = 1000;

/** Refuses an empty directory for a member that names no peers: its volume may only be missing. */
function expectLogIfAlone(directory: string, { listen, members = {} }: BoardMemberOptions): void {
  const { host, port } = parseAddress(listen);
  if (Object.keys(members).length !== 1 || !isExposed(host) || hasLog(directory)) return;
  throw new RangeError(
    `${directory} is empty, so this member would create a cluster of its own at ${listen}. If it has run before, ` +
      `mount its volume. For a new cluster, start it once with listen: "127.0.0.1:${port}", or list all members`,
  );
}

/** A Node process as a member of a cluster of boards. `startBoardMember` makes one. */
export class BoardMember<M extends AnyWasmMachine = WasmMachine> {
  /**
   * The machine's commands, as on a replica. Those of a typed machine take effect exactly once, in the order of the calls.
   * @example await member.commands.water({ zone: 1, amount: 2.5 });
   */
  readonly commands: Callers<M["commands"], BoardCallOptions>;
  /**
   * The machine's queries, linearizable unless asked otherwise.
   * @example await member.queries.valve({ zone: 1 }, { consistency: "local" });
   */
  readonly queries: Callers<M["queries"], BoardQueryOptions>;
  /** The node below, for its status and for changes of members. */
  readonly node: RaftNode<Applied>;
  /** @internal */
  readonly operations: BoardOperations;
  /** @internal Asks the members at these addresses to add this one as a learner, if it is new. */
  readonly join: (contacts: readonly string[]) => void;
  readonly #machine: BoardMachine;
  readonly #removalProbe: RemovalProbe;
  readonly #identityFile: BoardIdentityFile;
  readonly #rpc: RpcClient;
  readonly #lifecycle: MemberLifecycle;
  readonly #record: MemberRecord;
  /** The members that the directory names as the initial ones. */
  readonly #initial: readonly NodeId[] | undefined;
  readonly #running = new AbortController();
  readonly #calls: BoardCalls;
  readonly #duties: MachineDuties;
  readonly #deployment: Deployment | undefined;
  readonly #deployParts: Omit<DeployParts, "deployment">;
  /** The calls for which `commands` and `queries` have functions at present. */
  #offered: readonly Call[];
  #isNotifying = false;

  /** Use {@link startBoardMember}. */
  constructor(machine: M, options: BoardMemberOptions) {
    const { cluster = 1n, electionTimeout = 1000, id, keyFile, members = {} } = options;
    const data = resolve(options.data);
    const { onChange, onFailure, onLeader, onNotice = warnUnlessRoutine } = options;
    const files = new MachineFiles(data, machine.program);
    this.#machine = new BoardMachine(machine.program, () => this.#changed(onChange), {
      find: (sha256) => files.find(sha256),
      announced: (index, sha256) => this.#deployment?.learn(index, sha256),
    });
    this.#offered = this.calls;
    const fileSystem = new NodeFileSystem();
    expectOwnDirectory(data, { kind: "board member", cluster, id }, fileSystem);
    expectLogIfAlone(data, options);
    const storage = new LabelledLog(data, this.#machine.names.name, onNotice);
    const hasFiles = listIfThere(data, fileSystem).length > 0;
    this.#record = new MemberRecord(new OwnerFile(data, fileSystem, ROSTER_FILE), NO_FACTS);
    if (hasFiles) this.#record.load();
    this.#initial = hasFiles ? ownerIn(storage.owner)?.members : undefined;
    this.#identityFile = new BoardIdentityFile(data);
    const send = (to: NodeId, message: Uint8Array) => transport.send(to, message);
    if (keyFile !== undefined) this.#deployment = this.#createDeployment({ id, cluster, send, files, onNotice });
    const transport: UdpTransport = this.#createTransport(options, { cluster, onNotice }, () => clock);
    // As on a board.
    const timeout = 5 * Math.max(electionTimeout, 1000);
    this.#rpc = new RpcClient({ id, cluster, send, incarnation: Date.now() });
    const listed = Object.entries(members).map(([member, address]) => ({ id: Number(member), address }));
    const gate = new GatedTransport(transport, PROCESS_RUNTIME, listed);
    const heartbeat = Math.ceil(electionTimeout / 10);
    this.node = new RaftNode({
      id,
      cluster,
      members: bootstrapMembers(listed, this.#initial),
      joins: options.members === undefined,
      machine: this.#machine,
      comparedState: () => [this.#machine.snapshot()],
      transport: gate,
      storage,
      snapshots: new DiskSnapshotStore({ directory: data }),
      snapshot: BOARD_SNAPSHOTS,
      timers: new RealTimers(),
      capacity: { ...BOARD_CAPACITY, electionTimeout, electionJitter: electionTimeout, heartbeat },
      proposalTimeout: timeout,
      onLeader: (leader, term) => {
        if (leader !== 0) this.#rpc.leaderChanged(term);
        this.#removalProbe.reset();
        this.#lifecycle.leaderChanged();
        this.#duties.wake();
        this.operations.changed();
        onLeader?.(leader, term);
      },
      onNotice: (notice) => {
        this.#lifecycle.noticed(notice);
        onNotice(notice);
      },
      ...(onFailure && { onFailure }),
    });
    void this.node.stopped.then(() => this.#running.abort());
    this.#running.signal.addEventListener("abort", () => this.#deployment?.stop());
    this.#removalProbe = new RemovalProbe({
      node: this.node,
      rpc: this.#rpc,
      electionTimeout,
      now: () => performance.now(),
    });
    this.#lifecycle = this.#createLifecycle(options, listed, {
      transport: gate,
      electionTimeout,
      heartbeat,
      notice: onNotice,
    });
    const parts = { node: this.node, machine: this.#machine };
    const clock = new ClusterClock(this.node, this.#machine);
    const versionOf = (peer: NodeId) => this.#deployment?.peers.get(peer)?.files?.version;
    this.#duties = new MachineDuties({ ...parts, clock, peers: transport, versionOf, onNotice });
    const propose = (entry: Uint8Array) => this.#duties.propose(entry);
    this.#calls = new BoardCalls({ ...parts, rpc: this.#rpc, propose, timeout, stopReason: () => this.#stopReason() });
    this.commands = this.#calls.callers("command") as typeof this.commands;
    this.queries = this.#calls.callers("query") as typeof this.queries;
    const links = { node: this.node, rpc: this.#rpc, transport, notice: onNotice };
    const views = { digest: () => this.digest, stopReason: () => this.#stopReason() };
    this.operations = new BoardOperations({ ...links, ...views, storage, directory: data });
    this.join = (contacts) => void joinAsLearner({ ...links, contacts, signal: this.#running.signal });
    const service = new LeaderService({ node: this.node, send, propose, status: () => this.operations.ownStatus() });
    this.#rpc.onRequest((request) => service.serve(request));
    transport.onRpc((message) => (isFetch(message) ? this.#deployment?.transfer : this.#rpc)?.received(message));
    this.#deployParts = { ...parts, ...views, calls: this.#calls, files, transport, onNotice };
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

  /**
   * The version of the machine that this member runs. It increases when the cluster switches to a file built with
   * `--previous`.
   */
  get version(): number {
    return this.#machine.running.file.version;
  }

  /** @internal The running machine. It has no `bytes` if this member only knows it as the predecessor inside another file. */
  get runningFile(): MachineFile {
    const { running } = this.#machine;
    return (this.#deployParts.files.find(running.sha256) ?? running).file;
  }

  /** @internal Resolves when this member has applied all that the cluster had committed at the call. */
  async catchUp(): Promise<void> {
    await this.#calls.catchUp({});
  }

  /** The signatures of the commands and queries. They change at the switch to a deployed file. */
  get calls(): readonly Call[] {
    return this.#machine.newest.file.calls;
  }

  /** The identity of the cluster, as in a board's `status`; 0 until this member has it. */
  get identity(): number {
    return finalOrNone(this.#identityFile.boardIdentity);
  }

  /**
   * Proposes a command of an untyped machine (interface 1), whichever member leads.
   * @returns the result: a string if `command` is a string, and otherwise bytes
   * @throws {MachineTrapError} if the machine trapped
   * @throws {RaftError} whose `definite` says whether the command certainly did not take effect
   * @example await member.propose("set 21.5");
   */
  async propose<Input extends Data>(command: Input): Promise<SameKind<Input>> {
    return fromBytes(command, await this.#calls.command(toBytes(command)));
  }

  /**
   * Queries an untyped machine (interface 1): linearizably, or on this member's own state.
   * @throws {MachineTrapError | RaftError}
   * @example await member.query("", { consistency: "local" });
   */
  async query<Input extends Data>(query: Input, options?: BoardQueryOptions): Promise<SameKind<Input>> {
    return fromBytes(query, await this.#calls.query(toBytes(query), options));
  }

  /**
   * Deploys a file that was built with `--previous` to all members, and resolves when this member has switched to it.
   * The switch waits for every member. A later call replaces a pending deployment, and deploying the running file
   * cancels it.
   * @param file its path or its bytes
   * @throws {MachineFileError} if the file is damaged
   * @throws {DeploymentError} if the member has no `keyFile`, the file is refused, or the wait times out
   * @throws {RaftError} if there is no leader
   * @example await member.deploy("v2.wasm", { onProgress: ({ members }) => console.table(members) });
   */
  deploy(file: string | URL | Uint8Array, options: DeployOptions = {}): Promise<DeploymentProgress> {
    return deploy({ ...this.#deployParts, deployment: this.#deployment }, file, options);
  }

  /**
   * Hands over the leadership, and stops. It stays a member.
   * @example await member.stop();
   */
  async stop(): Promise<void> {
    this.#running.abort();
    await Promise.all([this.#record.idle(), this.#deployParts.files.idle()]);
    // Without this snapshot, the next start takes it. It waits for a change of members, which may never be committed.
    const ended = new AbortController();
    void succeeds(this.#duties.snapshotAfterSwitch()).then(() => ended.abort());
    do await sleep(PROCESS_RUNTIME, CHANGE_WAIT_MS, ended.signal);
    while (!ended.signal.aborted && !this.node.status.changePending);
    await this.node.close({ handOver: true }).finally(() => this.#rpc.close());
  }

  #createDeployment(given: Pick<DeploymentOptions, "cluster" | "files" | "id" | "onNotice" | "send">): Deployment {
    return new Deployment({
      ...given,
      machine: this.#machine,
      members: () => (this.node.status.running ? this.node.members().map(({ id }) => id) : []),
      greet: (peer) => this.#deployParts.transport.greet(peer),
      onChange: () => this.#duties.wake(),
    });
  }

  #createTransport(
    { id, insecure, keyFile, listen }: BoardMemberOptions,
    given: { readonly cluster: bigint; readonly onNotice: (notice: Notice) => void },
    clock: () => ClusterClock,
  ): UdpTransport {
    return new UdpTransport({
      ...parseAddress(listen),
      ...given,
      id,
      wasmMachine: {
        names: () => this.#machine.names,
        isTimeSource: () => this.#machine.running.isTyped && this.node.isLeader,
        times: () => clock().show(),
        onTimes: (peer, times) => clock().receive(peer, times),
        withholds: (message) => this.#duties.withholds(message),
        files: this.#deployment,
      },
      identity: { node: () => this.node, store: this.#identityFile },
      maxMessageBytes: BOARD_CAPACITY.maxMessage,
      keys: keyFile === undefined ? undefined : new KeyFile(keyFile),
      insecure,
    });
  }

  #createLifecycle(
    { id, members, onFailure }: BoardMemberOptions,
    listed: readonly MemberInfo[],
    parts: Pick<ClusterContext, "electionTimeout" | "heartbeat" | "notice" | "transport">,
  ): MemberLifecycle {
    const { signal } = this.#running;
    const context = { ...parts, id, node: this.node, record: this.#record, runtime: PROCESS_RUNTIME, signal };
    return new MemberLifecycle(context, {
      joins: members === undefined,
      listed,
      address: members?.[id],
      hasIdentity: () => this.identity !== 0,
      readmitsLearners: true,
      inferListing: (peer) => this.#removalProbe.listingAt(peer),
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

  #changed(onChange: BoardMemberOptions["onChange"]): void {
    if (this.#offered !== this.calls) {
      this.#offered = this.calls;
      Object.assign(this.commands, this.#calls.callers("command"));
      Object.assign(this.queries, this.#calls.callers("query"));
    }
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    setImmediate(() => {
      this.#isNotifying = false;
      this.#deployment?.update();
      this.#duties.wake();
      this.operations.changed();
      onChange?.(this.node.status.applied);
    });
  }

  #stopReason(): string | undefined {
    const { id, running } = this.node.status;
    if (!running) return "the member has stopped";
    return this.#lifecycle.isRemoved ? removalNotice(id).message : undefined;
  }
}

/**
 * Starts a member of a cluster of boards. It does not wait for a leader: commands and queries do.
 * @example
 * const options = { id: 4, listen: "192.168.1.10:7400", join: "192.168.1.21:7400", data: "data/4" };
 * const member = await startBoardMember(await loadMachine("thermostat.wasm"), { ...options, keyFile: "key" });
 * await member.propose("set 21.5");
 */
export async function startBoardMember<M extends AnyWasmMachine = WasmMachine>(
  machine: M,
  options: BoardMemberOptions,
): Promise<BoardMember<M>> {
  if (machine?.program === undefined) throw new TypeError("boards run .wasm machines: give the result of loadMachine");
  expectObject("the options of startBoardMember", options);
  expectKnownOptions("startBoardMember", options, OPTIONS);
  expectNodeId("id", options.id);
  expectText("listen", options.listen);
  expectText("data", options.data);
  if (options.join !== undefined) {
    expectText("join", options.join);
    parseAddress(options.join);
    if (options.members !== undefined)
      throw new TypeError("members creates a cluster, and join enters one: give only one");
  }
  const member = new BoardMember(machine, options);
  await member.start();
  if (options.join !== undefined) member.join([options.join]);
  return member;
}
