/** Clusters of `metalraft serve` nodes and boards. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { CLIENT, filesOf } from "../../../host/cli/certs/certs-directory.js";
import type { KvMachine, KvResult } from "../../../host/kv/machine.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import { type AnyBoard, BOARD, Board, Chip } from "./board.js";
import { type CliOptions, type CliProcess, eventually, jsonOf, QUICK, type Ran } from "./harness.js";
import { HOST, HttpClient } from "./http-client.js";
import { LibraryNode } from "./library-node.js";
import { type Lifetime, untilTestEnds } from "./lifetime.js";
import { freePort } from "./ports.js";
import { ProcessCluster } from "./process-cluster.js";

/** Boards know their cluster by a number. */
export const BOARDS_CLUSTER = "0x4d";
/** The number of nodes for which a growing cluster has ports. */
const MAX_GROWTH = 6;

/** A board is the firmware as a process; a chip is a whole emulated board; a library node stands in for a board. */
export type Kind = "server" | "board" | "chip" | "library";

export interface ServeMember {
  readonly id: number;
  readonly kind: Kind;
  readonly raft: number;
  /** 0 on a board. */
  readonly http: number;
}

/** The fields of a node's status that tests read. */
export interface Status {
  readonly id: number;
  readonly leader: number;
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  /** Only from a server. */
  readonly snapshotIndex?: number;
  readonly keys: number;
  /** A number from a board, and hexadecimal from a server. */
  readonly identity?: number | string;
}

/** The fields of `metalraft members --json` that tests read. */
export interface Members {
  readonly leader: number;
  readonly joint: boolean;
  readonly committed: boolean;
  readonly members: readonly { readonly id: number; readonly role: string; readonly witness: boolean }[];
}

export interface StartOptions extends CliOptions {
  /** The initial members, in place of the cluster's own way to bootstrap. */
  readonly first?: readonly number[];
  /** Another name of the cluster. */
  readonly cluster?: string;
  /** The file of the key that encrypts datagrams. */
  readonly datagramKey?: string;
  /** Further flags of this server or board. */
  readonly flags?: readonly string[];
  /** Another build of a board than the one that is shipped. */
  readonly program?: string;
}

interface Plan {
  readonly name: string;
  readonly kinds: readonly Kind[];
  /** The initial members: all nodes, node 1, or those that `start` is given. Other nodes wait to be added. */
  readonly initial: "all" | "first" | "given";
  /** The flags of every server. */
  readonly flags: readonly string[];
  readonly lifetime: Lifetime;
}

/** The TLS options of the client in a directory of certificates. */
export function clientOf(certs: string): { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer } {
  const { ca, cert, key } = filesOf(certs, CLIENT);
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

export class ServeCluster extends ProcessCluster {
  /** With `--certs` among the flags, it has the client's certificate from that directory. */
  readonly http: HttpClient;
  readonly #plan: Plan;
  readonly #boards = new Map<number, AnyBoard>();
  readonly #lastOptions = new Map<number, StartOptions>();

  private constructor(
    readonly members: readonly ServeMember[],
    plan: Plan,
  ) {
    const { flags, lifetime } = plan;
    super(lifetime);
    const certs = flags.includes("--certs") ? flags[flags.indexOf("--certs") + 1] : undefined;
    this.#plan = plan;
    this.http = new HttpClient(certs === undefined ? undefined : clientOf(certs));
    lifetime(() => this.http.close());
  }

  /** Plans servers that are all initial members. Nothing runs yet. */
  static plan(size: number, flags: readonly string[] = [], lifetime = untilTestEnds): Promise<ServeCluster> {
    const kinds = Array<Kind>(size).fill("server");
    return ServeCluster.#create({ name: "integration", kinds, initial: "all", flags, lifetime });
  }

  /** Plans servers of which node 1 bootstraps the cluster. The others wait to be added. */
  static growing(flags: readonly string[] = [], lifetime = untilTestEnds): Promise<ServeCluster> {
    const kinds = Array<Kind>(MAX_GROWTH).fill("server");
    return ServeCluster.#create({ name: "growing", kinds, initial: "first", flags, lifetime });
  }

  /** Plans nodes 1, 2, ... of these kinds, which speak UDP. Servers get the election timeout of the boards. */
  static mixed(...kinds: Kind[]): Promise<ServeCluster> {
    const flags = ["--transport", "udp", "--election-timeout", "300"];
    return ServeCluster.#create({ name: BOARDS_CLUSTER, kinds, initial: "given", flags, lifetime: untilTestEnds });
  }

  /** Plans servers and starts them. Resolves when all serve and there is a leader. */
  static async start(size: number, flags: readonly string[] = [], lifetime = untilTestEnds): Promise<ServeCluster> {
    const cluster = await ServeCluster.plan(size, flags, lifetime);
    const nodes = cluster.ids.map((id) => cluster.startNode(id));
    await cluster.leader();
    await eventually("all nodes to serve", () => !nodes.some(({ isStarting }) => isStarting) || undefined);
    return cluster;
  }

  static async #create(plan: Plan): Promise<ServeCluster> {
    const members: ServeMember[] = [];
    for (const [at, kind] of plan.kinds.entries()) {
      members.push({ id: at + 1, kind, raft: await freePort(), http: kind === "server" ? await freePort() : 0 });
    }
    return new ServeCluster(members, plan);
  }

  /** All planned nodes. */
  get ids(): number[] {
    return this.members.map(({ id }) => id);
  }

  /** A node's HTTP port; 0 on a board. */
  port(id: number): number {
    return this.#planned(id).http;
  }

  data(id: number): string {
    return join(this.directory, `node-${id}`);
  }

  /** The address as the configuration has it, and as a board's console takes it. */
  address(id: number): string {
    const { http, raft } = this.#planned(id);
    return `${HOST}:${raft}${http === 0 ? "" : `,http=${HOST}:${http}`}`;
  }

  /** The argument that stands for a node in the commands. */
  member(id: number): string {
    return `${id}=${this.address(id)}${this.#isBoard(id) ? ",board" : ""}`;
  }

  /** The arguments that start a server. */
  arguments(id: number, { cluster = this.#plan.name, datagramKey, first, flags = [] }: StartOptions = {}): string[] {
    const own = ["serve", "--id", String(id), "--cluster", cluster, "--data", this.data(id)];
    const key = datagramKey === undefined ? [] : ["--datagram-key", datagramKey];
    return [...own, ...this.#bootstrapFlags(id, first), ...QUICK, ...this.#plan.flags, ...key, ...flags];
  }

  /** Starts a server's process, and waits for nothing. */
  startNode(id: number, options: StartOptions = {}): CliProcess {
    return this.spawn(id, this.arguments(id, options), options);
  }

  /** Starts a server by its data directory alone. */
  startAgain(id: number, data = this.data(id)): CliProcess {
    return this.spawn(id, ["serve", "--data", data, ...QUICK, ...this.#plan.flags]);
  }

  /** Starts a server or a board, by default with the options of its last start. Resolves when it responds. */
  async start(id: number, options: StartOptions = this.#lastOptions.get(id) ?? {}): Promise<void> {
    const isAsBefore = options === this.#lastOptions.get(id);
    this.#lastOptions.set(id, options);
    if (this.#isBoard(id)) return await (isAsBefore ? this.board(id) : this.#createBoard(id, options)).start();
    const hasEnded = this.startNode(id, options).ended.then(({ code }) => {
      throw new Error(`node ${id} ended with code ${code} at its start`);
    });
    const responds = async () => (await this.http.send(this.port(id), "GET", "/healthz")).kind === "reply" || undefined;
    await Promise.race([eventually(`node ${id} to respond`, responds), hasEnded]);
  }

  board(id: number): AnyBoard {
    const found = this.#boards.get(id);
    if (found === undefined) throw new RangeError(`node ${id} is no board that was started`);
    return found;
  }

  /** A board that is the firmware as a process. */
  firmware(id: number): Board {
    const found = this.board(id);
    if (!(found instanceof Board)) throw new RangeError(`node ${id} is not of the kind "board"`);
    return found;
  }

  /** The running parts of a library node. */
  library(id: number): { readonly node: RaftNode<KvResult>; readonly machine: KvMachine } {
    const found = this.board(id);
    if (!(found instanceof LibraryNode) || found.node === undefined)
      throw new RangeError(`node ${id} is no library node that runs`);
    return { node: found.node, machine: found.machine };
  }

  /** Ends a server or a board without notice. */
  async kill(id: number): Promise<void> {
    await (this.#isBoard(id) ? this.board(id).kill() : this.end(id, "SIGKILL"));
  }

  /** Runs a command against the running servers. */
  run(...args: readonly string[]): Promise<Ran> {
    return this.runAgainst((id) => `${HOST}:${this.port(id)}`, args);
  }

  /**
   * Runs a command that must succeed.
   * @returns its result as JSON
   */
  async done<T>(...args: readonly string[]): Promise<T> {
    return jsonOf(args, await this.run(...args, "--json"));
  }

  /** The configuration, as the leader has it. */
  membership(): Promise<Members> {
    return this.done("members");
  }

  async voters(): Promise<number[]> {
    return (await this.membership()).members.filter(({ role }) => role === "voter").map(({ id }) => id);
  }

  /** A node's status; undefined while it does not respond. */
  async status(id: number): Promise<Status | undefined> {
    if (this.#isBoard(id)) {
      const status = await this.board(id).status();
      return status === undefined ? undefined : { ...status, lastIndex: status.last };
    }
    // A request only slows a starting node down. One that joins responds before it serves.
    if (this.#plan.initial === "all" && this.processes.get(id)?.isStarting === true) return undefined;
    const reply = await this.http.send(this.port(id), "GET", "/v1/status");
    return reply.kind === "reply" && reply.status === 200 ? JSON.parse(reply.body.toString("utf8")) : undefined;
  }

  /** The leader, as soon as all these nodes agree on one. Without them, a majority of the planned nodes must agree. */
  leader(ids?: readonly number[]): Promise<number> {
    const asked = ids ?? this.ids;
    const quorum = ids?.length ?? Math.floor(asked.length / 2) + 1;
    return eventually("a leader", async () => {
      const statuses = await this.#statuses(asked);
      return statuses.find(({ leader, term }) => {
        const agreeing = statuses.filter((status) => status.leader === leader && status.term === term);
        const isConfirmed = !asked.includes(leader) || agreeing.some(({ id }) => id === leader);
        return leader !== 0 && isConfirmed && agreeing.length >= quorum;
      })?.leader;
    });
  }

  /** Waits until these nodes have applied all entries that any of them has. */
  settled(ids: readonly number[] = this.ids): Promise<Status[]> {
    return eventually("all nodes to apply everything", async () => {
      const statuses = await this.#statuses(ids);
      const last = Math.max(...statuses.map(({ lastIndex }) => lastIndex));
      return statuses.length === ids.length && statuses.every(({ applied }) => applied === last) ? statuses : undefined;
    });
  }

  /** Waits until these boards have applied the same entries, and expects equal states. */
  async sameState(ids: readonly number[] = this.ids): Promise<void> {
    const digests = await eventually("the boards to apply the same entries", async () => {
      await this.settled(ids);
      const states = await Promise.all(ids.map((id) => this.board(id).status()));
      return new Set(states.map((state) => state?.applied)).size === 1
        ? states.map((state) => state?.digest)
        : undefined;
    });
    expect(new Set(digests).size).toBe(1);
  }

  /** Types a line on the console of the leading board, until the response is ok. */
  async onConsole(ids: readonly number[], line: string): Promise<void> {
    await eventually(line, async () => {
      const leader = await this.leader(ids);
      return (ids.includes(leader) && (await this.board(leader).ask(line)).startsWith("ok")) || undefined;
    });
  }

  /** Hands the leadership to one of these nodes. */
  async transfer(ids: readonly number[], to: number): Promise<void> {
    await eventually(`node ${to} to lead`, async () => {
      const leader = await this.leader(ids);
      if (leader === to) return true;
      await (this.#isBoard(leader) ? this.board(leader).ask(`transfer ${to}`) : this.run("transfer", `${to}`));
      return undefined;
    });
  }

  /** The identity of a cluster with boards, as soon as all these nodes have it. */
  identity(ids: readonly number[] = this.ids): Promise<number> {
    return eventually("one identity", async () => {
      const found = await Promise.all(ids.map(async (id) => Number((await this.status(id))?.identity ?? 0)));
      return found.every((identity) => identity !== 0 && identity === found[0]) ? found[0] : undefined;
    });
  }

  /** Waits until a server or a board has logged a text. */
  async logs(id: number, text: string): Promise<void> {
    const log = () => (this.#isBoard(id) ? this.firmware(id).log : readFileSync(this.logFile(id), "utf8"));
    await eventually(`node ${id} to log "${text}"`, () => log().includes(text) || undefined);
  }

  /** A key's value in a node's own state; null if it has none. */
  async local(id: number, key: string): Promise<string | null> {
    if (this.#isBoard(id)) {
      const response = await this.board(id).ask(`local ${key}`);
      return response === "none" ? null : response.replace(/^value \d+ /, "");
    }
    const reply = await this.http.send(this.port(id), "GET", `/v1/kv/${encodeURIComponent(key)}?consistency=local`);
    if (reply.kind !== "reply") throw new Error(`node ${id}: ${reply.reason}`);
    return reply.status === 404 ? null : reply.body.toString("utf8");
  }

  async #statuses(ids: readonly number[]): Promise<Status[]> {
    return (await Promise.all(ids.map((id) => this.status(id)))).filter((status) => status !== undefined);
  }

  #bootstrapFlags(id: number, first: readonly number[] | undefined): string[] {
    const { initial } = this.#plan;
    const members = first ?? (initial === "all" ? this.ids : undefined);
    if (members !== undefined) return members.flatMap((other) => ["--member", this.member(other)]);
    const { http, raft } = this.#planned(id);
    const listen = ["--listen", `${HOST}:${raft}`, "--http", `${HOST}:${http}`];
    if (initial === "given") return [...listen, "--join"];
    if (id === 1) return [...listen, "--bootstrap"];
    const peers = [...this.processes.keys()].filter((other) => other !== id);
    return [...listen, ...peers.flatMap((other) => ["--join", `${HOST}:${this.port(other)}`])];
  }

  #createBoard(id: number, { datagramKey, first, flags = [], program = BOARD }: StartOptions): AnyBoard {
    const { kind, raft } = this.#planned(id);
    const options = {
      id,
      cluster: BigInt(BOARDS_CLUSTER),
      port: raft,
      flags,
      program,
      flash: join(this.directory, `${id}.flash`),
      ...(first === undefined ? {} : { members: first.map((other) => `${other}=${this.address(other)}`).join(",") }),
      ...(datagramKey === undefined ? {} : { datagramKey }),
    };
    const board =
      kind === "chip" ? new Chip(options) : kind === "library" ? new LibraryNode(options) : new Board(options);
    this.#boards.set(id, board);
    return board;
  }

  #isBoard(id: number): boolean {
    return this.#planned(id).kind !== "server";
  }

  #planned(id: number): ServeMember {
    const member = this.members[id - 1];
    if (member === undefined) throw new RangeError(`there is no node ${id}`);
    return member;
  }
}
