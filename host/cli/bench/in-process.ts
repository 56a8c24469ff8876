/**
 * Three nodes in one instance of the core: the cost of the algorithm and its boundary, and nothing else. Storage is
 * memory and durable at once. A message is received where its sender wrote it. The host copies every appended entry to a
 * log of its own.
 */

import { Role, StatusCode, StorageResult, TimerKind } from "../../core/abi.js";
import { encodeConfiguration } from "../../core/configuration.js";
import { CoreInstance, type Effects } from "../../core/instance.js";
import { type CoreModule, shippedCore } from "../../core/module.js";
import { CoreNode, statusName } from "../../core/node.js";
import { type Capacity, SERVER_CAPACITY } from "../../core/plan.js";
import { type BenchResult, timed } from "./result.js";

const { DURABLE } = StorageResult;
const NODES = 3;
/** Words of 8 bytes in each node's stored log, a ring, because a benchmark reads nothing back. It keeps 8,192 commands of 16 bytes, as the
 * other implementations do in the comparison with them (tests/bench/peers/). */
const LOG_WORDS = 1 << 15;
/** Above this many words, the engine's bulk copy is cheaper than a loop over words. */
const SHORT_COPY = 64;
const CAPACITY = { ...SERVER_CAPACITY, windowEntries: 4096, windowBytes: 1 << 20, maxMessage: 1 << 16 };
const ELECTION_TIME = CAPACITY.electionTimeout + CAPACITY.electionJitter;

/** The cluster, and counters of what crosses the boundary. */
export class InProcessCluster {
  declare readonly instance: CoreInstance;
  readonly nodes: CoreNode[] = [];
  readonly #hosts: MemoryHost[] = [];
  #rounds = 0;
  /** Id of the node that gets no messages; 0 if all get theirs. */
  muted = 0;
  /** Ticket up to which reads were answered. */
  readsAnswered = 0;
  /** The leader's snapshot, and how many of its bytes a follower has received. */
  image: Uint8Array = new Uint8Array(0);
  imageTaken = 0;
  imageComplete = false;
  now = 0;

  constructor(capacity: Capacity = CAPACITY, core: CoreModule = shippedCore()) {
    this.instance = new CoreInstance(core);
    const configuration = encodeConfiguration(Array.from({ length: NODES }, (_, i) => ({ id: i + 1 })));
    for (let id = 1; id <= NODES; id++) {
      const host = new MemoryHost(this);
      const node = new CoreNode(this.instance, { ...capacity, cluster: 1n, group: 0, id }, host);
      this.#hosts.push(host);
      node.restoreSnapshot(0, 0, configuration);
      node.start(this.now);
      this.nodes.push(node);
    }
    this.#elect();
  }

  get leader(): CoreNode {
    return this.nodes[0] as CoreNode;
  }

  /** Calls into the core and out of it. */
  get crossings(): number {
    return this.#hosts.reduce((sum, { crossings }) => sum + crossings, this.#rounds * NODES);
  }

  get bytesCopied(): number {
    return this.#hosts.reduce((sum, { bytesCopied }) => sum + bytesCopied, 0);
  }

  /** Time passes until the leader's next heartbeat is due. */
  heartbeat(): void {
    this.now += CAPACITY.heartbeat;
    this.leader.timer(this.now, TimerKind.HEARTBEAT);
  }

  /** Flushes every node once, the leader first. Its messages are received at once, and so are the responses. */
  round(): void {
    this.#rounds++;
    for (let i = 0; i < NODES; i++) (this.nodes[i] as CoreNode).flush(this.now);
  }

  #elect(): void {
    this.now += ELECTION_TIME;
    this.leader.timer(this.now, TimerKind.ELECTION);
    // Pre-vote, vote, probe and the first commit take a round each.
    for (let round = 0; round < 8; round++) this.round();
    if (this.leader.role !== Role.LEADER) throw new Error("the benchmark's cluster elected no leader");
  }
}

/** One node's host. A class, because the engine calls a method faster than a function in a field. */
class MemoryHost implements Effects {
  crossings = 0;
  bytesCopied = 0;
  readonly #cluster: InProcessCluster;
  /** The first word of the log. It lies in the instance's memory, so that a copy needs no view of its source. */
  readonly #log: number;
  readonly #chunk = new Uint8Array(SERVER_CAPACITY.maxMessage);
  /** Where the next entry goes in the log. */
  #end = 0;

  constructor(cluster: InProcessCluster) {
    this.#cluster = cluster;
    this.#log = cluster.instance.allocate(8 * LOG_WORDS) >>> 3;
  }

  hardState(): number {
    return this.#durable();
  }

  truncate(): number {
    return this.#durable();
  }

  append(_first: number, _count: number, _lastTerm: number, entries: number, length: number): number {
    this.#store(entries, length);
    return this.#durable();
  }

  compact(): number {
    return this.#durable();
  }

  read(): number {
    return StorageResult.FAILED;
  }

  send(to: number, message: number, length: number): void {
    const cluster = this.#cluster;
    this.crossings += 2;
    if (to === cluster.muted) return;
    const status = (cluster.nodes[to - 1] as CoreNode).receiveAt(cluster.now, message, length);
    if (status < 0) throw new Error(`node ${to} refused a message: ${statusName(status)}`);
  }

  /** The benchmark decides when time passes. */
  arm(): void {}

  cancel(): void {}

  apply(): number {
    this.crossings++;
    return 0;
  }

  readSnapshot(_index: number, offset: number, into: number, capacity: number): number {
    const { image, instance } = this.#cluster;
    const piece = image.subarray(offset, offset + capacity);
    instance.bytes.set(piece, into);
    return piece.length;
  }

  writeSnapshot(_index: number, _term: number, offset: number, bytes: number, length: number, last: boolean): number {
    const cluster = this.#cluster;
    this.#chunk.set(cluster.instance.bytes.subarray(bytes, bytes + length));
    cluster.imageTaken = offset + length;
    cluster.imageComplete = last;
    return 0;
  }

  reads(ticket: number, _index: number, answered: boolean): void {
    if (answered) this.#cluster.readsAnswered = ticket;
  }

  event(): void {}

  /** Copies entries from the core's memory to the log. */
  #store(address: number, length: number): void {
    const log = this.#log;
    const { longs } = this.#cluster.instance;
    let from = address >>> 3;
    let words = length >>> 3;
    for (; words > LOG_WORDS; from += LOG_WORDS, words -= LOG_WORDS) longs.copyWithin(log, from, from + LOG_WORDS);
    const start = this.#end + words > LOG_WORDS ? 0 : this.#end;
    const to = log + start;
    if (words > SHORT_COPY) longs.copyWithin(to, from, from + words);
    else for (let i = 0; i < words; i++) longs[to + i] = longs[from + i] as bigint;
    this.#end = start + words;
    this.bytesCopied += length;
  }

  #durable(): number {
    this.crossings++;
    return DURABLE;
  }
}

/** Commits `total` commands of `payload` bytes, `batch` per flush. */
export function runCommits(cluster: InProcessCluster, payload: number, batch: number, total: number): BenchResult {
  const { instance, leader } = cluster;
  const command = instance.allocate(payload);
  instance.bytes.fill(7, command, command + payload);
  const first = leader.commit;
  const crossings = cluster.crossings;
  const bytesCopied = cluster.bytesCopied;
  const begun = process.hrtime.bigint();
  for (let done = 0; done < total; done += batch) {
    for (let i = 0; i < batch; i++) {
      const status = instance.exports.propose(leader.handle, command, payload);
      if (status !== StatusCode.OK) throw new Error(`the leader refused a proposal: ${statusName(status)}`);
    }
    cluster.round();
  }
  cluster.round();
  const nanoseconds = Number(process.hrtime.bigint() - begun);
  if (leader.commit - first !== total) throw new Error(`${leader.commit - first} of ${total} commands were committed`);
  for (const node of cluster.nodes) {
    if (node.brokenInvariant() !== 0) throw new Error(`node ${node.plan.id} broke invariant ${node.brokenInvariant()}`);
  }
  return timed(
    {
      name: "commit, 3 nodes in process",
      payload,
      batch,
      crossingsPerOp: (cluster.crossings - crossings) / total + 1,
      bytesCopiedPerOp: (cluster.bytesCopied - bytesCopied) / total,
    },
    total,
    nanoseconds,
  );
}

/** The cost of one call into the core and back: the unit for comparing the others. */
export function runCrossings(total: number): BenchResult {
  const instance = new CoreInstance(shippedCore());
  const begun = process.hrtime.bigint();
  for (let i = 0; i < total; i++) instance.exports.status(0);
  const nanoseconds = Number(process.hrtime.bigint() - begun);
  return timed(
    { name: "crossing, host to core and back", payload: 0, batch: 1, crossingsPerOp: 1, bytesCopiedPerOp: 0 },
    total,
    nanoseconds,
  );
}
