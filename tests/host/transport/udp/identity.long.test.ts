/**
 * The identity of a cluster with boards, on real nodes in virtual time, by seeds. A cluster is bootstrapped while messages are lost, leaders
 * are cut off, writes of the identity are slow, fail or lose power, and nodes change between keeping an identity and keeping none.
 * METALRAFT_SEEDS sets the number of seeds.
 */

import { describe, expect, it } from "vitest";
import { Append, Header, MessageFormat, MessageKind } from "../../../../host/core/abi.js";
import {
  type EntryPosition,
  ManualTimers,
  MemoryNetwork,
  MemorySnapshotStore,
  MemoryStorage,
  MemoryTransport,
  RaftNode,
  type Transport,
} from "../../../../host/index.js";
import { Hellos } from "../../../../host/transport/udp/hello.js";
import {
  BoardIdentity,
  type BoardIdentityStore,
  finalOrNone,
  type PeerIdentity,
} from "../../../../host/transport/udp/identity.js";
import { Random } from "../../../../sim/base/random.js";
import { VirtualClock } from "../../../support/clocks.js";
import { byExtent } from "../../../support/extent.js";
import { InProcessCluster } from "../../../support/in-process-cluster.js";
import { QUICK, Recorder, text } from "../../../support/memory-cluster.js";

const SEEDS = Number(process.env["METALRAFT_SEEDS"] ?? byExtent({ quick: 2, all: 8 }));
const CLUSTER = 7n;
/** In ms. */
const STEP = 2;
const FAULTY_MS = 900;

interface Disk {
  readonly storage: MemoryStorage;
  readonly snapshots: MemorySnapshotStore;
  identity: number;
}

interface Member {
  readonly node: RaftNode<EntryPosition>;
  readonly timers: ManualTimers;
  readonly keepsNone: boolean;
  /** Ends the write in flight, with or without its effect. */
  cutPower(): void;
}

const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

class Cluster extends InProcessCluster<Member, VirtualClock> {
  readonly disks = new Map<number, Disk>();
  readonly refusals: string[] = [];
  readonly random: Random;
  loss = 0;
  isolated = 0;
  muted = 0;
  readonly #network = new MemoryNetwork({ schedule: this.clock.runtime.nextTurn });

  constructor(seed: number) {
    super(seed % 3 === 0 ? 5 : 3, new VirtualClock(STEP));
    this.random = new Random(seed);
    this.#network.filter = (from, to) =>
      ![from, to].includes(this.isolated) && from !== this.muted && this.random.below(100) >= this.loss;
  }

  /** Starts or restarts a node. One that keeps no identity also loses the stored one. */
  async restart(id: number, keepsNone = false): Promise<void> {
    await this.stop(id);
    const disk = this.disks.get(id) ?? {
      storage: new MemoryStorage(),
      snapshots: new MemorySnapshotStore(),
      identity: 0,
    };
    this.disks.set(id, disk);
    if (keepsNone) disk.identity = 0;
    const runtime = { ...this.clock.runtime, random: () => this.random.float() };
    const { store, cutPower } = this.#storeOn(disk);
    const inner = new MemoryTransport(this.#network, id);
    const hellos = new Hellos({
      id,
      cluster: CLUSTER,
      machine: undefined,
      identity: keepsNone ? undefined : { node: () => node, store, runtime },
      send: (to, message) => inner.send(to, message),
      onRefused: (peer, reason) => peer !== undefined && this.refusals.push(reason),
    });
    const receive = (message: Uint8Array) => hellos.receive(viewOf(message).getUint32(Header.from, true), message);
    const transport: Transport = {
      start: async (events) => {
        await inner.start({ ...events, message: (message) => receive(message) && events.message(message) });
        hellos.start();
      },
      get commandHold() {
        return hellos.commandHold;
      },
      addPeer: (peer) => inner.addPeer(peer),
      removePeer: (peer) => inner.removePeer(peer),
      send: (to, message) => hellos.maySend(to, message) && inner.send(to, message),
      stop: () => hellos.stop().then(() => inner.stop()),
    };
    const timers = new ManualTimers({ seed: 1 + this.random.below(2 ** 30) });
    const node: RaftNode<EntryPosition> = new RaftNode({
      id,
      cluster: CLUSTER,
      members: this.ids.map((member) => ({ id: member, address: `memory:${member}` })),
      machine: new Recorder(),
      capacity: QUICK,
      snapshot: { entries: 8 },
      storage: disk.storage,
      snapshots: disk.snapshots,
      transport,
      timers,
      runtime,
      onFailure: (error) => this.failures.push(error),
    });
    await this.settle(node.start());
    this.started(id, { node, timers, keepsNone, cutPower });
  }

  /** The final identities on the disks, 0 for none. */
  get identities(): number[] {
    return this.ids.map((id) => finalOrNone(this.disks.get(id)?.identity ?? 0));
  }

  async step(): Promise<void> {
    for (const { timers } of this.running.values()) timers.advance(STEP);
    await this.sleep(STEP);
  }

  /** Founds the cluster under faults, gives each node a store for it, and returns its identity. */
  async found(isMixed: boolean): Promise<number> {
    const { random } = this;
    await this.stopAll();
    this.disks.clear();
    for (const id of this.ids) await this.restart(id, isMixed && !random.oneIn(3));
    this.loss = 10 * random.below(4);
    for (let ms = 0; ms < FAULTY_MS; ms += STEP) {
      await this.step();
      const id = 1 + random.below(this.ids.length);
      const { node } = this.member(id);
      if (node.isLeader && this.identities[id - 1] === 0 && random.oneIn(3)) this.isolated = id;
      if (random.oneIn(60)) this.isolated = random.below(2) * id;
      if (random.oneIn(50)) await this.restart(id, isMixed && random.oneIn(3));
      else if (node.isLeader) node.propose(text("command")).catch(() => undefined);
      expect(new Set(this.identities.filter((identity) => identity !== 0)).size).toBeLessThan(2);
      // Without commands, a log has at most one entry from each term.
      const { lastIndex, term } = this.member(id).node.status;
      if (!isMixed && this.identities[id - 1] === 0) expect(lastIndex).toBeLessThanOrEqual(term);
    }
    this.loss = 0;
    this.isolated = 0;
    for (const id of this.ids) if (this.member(id).keepsNone) await this.restart(id);
    return this.agreed();
  }

  /** Waits until all nodes follow a leader, and have its log and one final identity. */
  async agreed(): Promise<number> {
    const states = () =>
      this.ids.map((id) => {
        const { commit, durable, lastIndex, leader, term } = this.member(id).node.status;
        return { leader, term, commit, durable, lastIndex, identity: this.identities[id - 1] };
      });
    const isAgreed = () =>
      states().every(
        ({ commit, durable, identity, lastIndex, leader }) =>
          leader !== 0 && identity !== 0 && commit === lastIndex && durable === lastIndex,
      ) && new Set(states().map((state) => JSON.stringify(state))).size === 1;
    for (let ms = 0; ms < 10 * FAULTY_MS && !isAgreed(); ms += STEP) await this.step();
    expect([isAgreed(), this.refusals, this.failures], JSON.stringify(states())).toEqual([true, [], []]);
    return this.identities[0] ?? 0;
  }

  protected stopMember({ cutPower, node }: Member): Promise<void> {
    const stopped = node.stop();
    cutPower();
    return stopped;
  }

  #storeOn(disk: Disk): { readonly store: BoardIdentityStore; readonly cutPower: () => void } {
    let hasPower = true;
    let durable = disk.identity;
    const keepBoardIdentity = async (identity: number) => {
      await new Promise((resolve) => setTimeout(resolve, this.random.below(20)));
      if (this.random.oneIn(hasPower ? 10 : 2)) throw new Error("the write has failed");
      disk.identity = identity;
      durable = identity;
    };
    const store = {
      get boardIdentity() {
        return durable;
      },
      keepBoardIdentity,
    };
    const cutPower = () => {
      hasPower = false;
    };
    return { store, cutPower };
  }
}

describe("nodes among boards", () => {
  it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
    "agree on one identity, and refuse a node of another founding (seed %i)",
    async (seed) => {
      const cluster = new Cluster(seed);
      const first = await cluster.found(seed % 2 === 0);

      // An erased node gets the identity back. The others restart, because a leader remembers what it had acknowledged.
      await cluster.stopAll();
      const stranger = cluster.disks.get(1) as Disk;
      cluster.disks.delete(2);
      for (const id of cluster.ids) await cluster.restart(id);
      expect(await cluster.agreed()).toBe(first);

      if ((await cluster.found(seed % 4 === 0)) === first) return;
      await cluster.stop(1);
      // The time that it takes to exchange a node.
      for (let ms = 0; ms < 100; ms += STEP) await cluster.step();
      cluster.disks.set(1, stranger);
      cluster.loss = 10 * cluster.random.below(3);
      // Its addresses may lead nowhere.
      cluster.muted = cluster.random.below(2);
      await cluster.restart(1);
      const { node } = cluster.member(1);
      const { lastIndex } = node.status;
      for (let ms = 0; ms < FAULTY_MS; ms += STEP) {
        await cluster.step();
        expect([node.status.leader, node.status.lastIndex]).toEqual([0, lastIndex]);
      }
      expect(cluster.refusals[0]).toMatch(/is refused: it was created apart .* empty its data directory/);
    },
  );
});

it.each([0, 0x8007])(
  "a node with the store and the identity %i admits no peer that sends no hello",
  (boardIdentity) => {
    const status = { id: 1, running: true, role: "FOLLOWER", term: 1, commit: 0, lastIndex: 5, snapshotIndex: 0 };
    const node = () => ({ status, members: () => [{ id: 1 }, { id: 2 }] });
    const store = { boardIdentity, keepBoardIdentity: async () => undefined };
    const common = {
      id: 1,
      cluster: CLUSTER,
      machine: undefined,
      send: () => undefined,
      onRefused: () => undefined,
    };
    const hellos = new Hellos({ ...common, identity: { node, store } });
    const vote = new Uint8Array(Header.size);
    viewOf(vote).setUint16(Header.magic, MessageFormat.MAGIC, true);
    vote[Header.kind] = MessageKind.VOTE_REQUEST;
    expect(Array.from({ length: 100 }, () => hellos.receive(2, vote))).not.toContain(true);

    new Hellos({ ...common, id: 2, identity: undefined, send: (_, hello) => hellos.receive(2, hello) }).greet(1);
    expect(hellos.receive(2, vote)).toBe(true);
  },
);

describe("a board's request for a vote", () => {
  const request = new Uint8Array(Header.size);
  viewOf(request).setUint16(Header.magic, MessageFormat.MAGIC, true);
  request[Header.kind] = MessageKind.VOTE_REQUEST;
  const [NEW, FOUNDED] = [7, 0x8007];

  it.each([
    ["of a new cluster", 0, [NEW, NEW], "admitted"],
    ["that has not heard of all members", 0, [NEW, undefined], "outdated"],
    ["that may have lost its data", 0, [FOUNDED, FOUNDED], "outdated"],
    ["without which nobody can lead", 0, [FOUNDED], "admitted"],
    ["with a log", 1, [FOUNDED, undefined], "admitted"],
  ])("to a member %s", (_, lastIndex, identities, verdict) => {
    const isOneOfTwo = identities.length === 1;
    const hello = (identity: number) =>
      ({ kind: "keeps-identity", identity, term: 1, isBoard: true, isOneOfTwo }) as const;
    const peers = identities.map((identity) => (identity === undefined ? undefined : hello(identity)));
    const status = { id: 1, running: true, role: "FOLLOWER", term: 0, commit: 0, lastIndex, snapshotIndex: 0 };
    const node = () => ({ status, members: () => [0, ...identities].map((_, at) => ({ id: at + 1 })) });
    const store = { boardIdentity: 0, keepBoardIdentity: async () => undefined };
    const own = new BoardIdentity({ node, store }, { peer: (id) => peers[id - 2], onError: expect.unreachable });
    expect(own.admit(hello(identities[0] ?? 0), request)).toBe(verdict);
  });
});

describe("a hello of an earlier term", () => {
  const TERM = 3;
  const FINAL = 0x8000;
  const hello = (identity: number, term: number): PeerIdentity => ({ kind: "keeps-identity", identity, term });

  /** Node 1 of two, without an identity. */
  function nodeWith(role: string, commit: number, peer: () => PeerIdentity | undefined): BoardIdentity {
    const status = { id: 1, running: true, role, term: TERM, commit, lastIndex: 5, snapshotIndex: 0 };
    const node = () => ({ status, members: () => [{ id: 1 }, { id: 2 }] });
    const store = { boardIdentity: 0, keepBoardIdentity: async () => undefined };
    return new BoardIdentity({ node, store }, { peer, onError: expect.unreachable });
  }

  it("does not show a leader's identity, which may have changed since", () => {
    const append = new Uint8Array(MessageFormat.APPEND);
    const view = viewOf(append);
    view.setUint16(Header.magic, MessageFormat.MAGIC, true);
    view.setUint8(Header.kind, MessageKind.APPEND);
    view.setBigUint64(Header.term, BigInt(TERM), true);
    view.setBigUint64(Header.size + Append.commit, 1n, true);
    const follower = nodeWith("FOLLOWER", 0, () => undefined);
    expect([follower.admit(hello(7, TERM - 1), append), follower.current]).toEqual(["outdated", 0]);
    follower.admit(hello(9, TERM), append);
    expect(follower.current).toBe(FINAL | 9);
  });

  it.each([0, FINAL | 7])("does not show a member's identity (%i) to a leader that has none", (identity) => {
    let term = TERM - 1;
    const leader = nodeWith("LEADER", 5, () => hello(identity, term));
    expect(leader.current).toBe(0);
    term = TERM;
    expect(leader.current).toBeGreaterThan(FINAL);
  });
});
