/** The outcome that a node reports for an entry that its own log has lost, while another member may still commit it. */

import { afterEach, describe, expect, it } from "vitest";
import {
  LostError,
  ManualTimers,
  MemoryNetwork,
  MemoryStorage,
  MemoryTransport,
  RaftNode,
} from "../../../../host/index.js";

const IDS = [1, 2, 3, 4, 5];
const TIMES = { electionTimeout: 1000, electionJitter: 1000, heartbeat: 100 };
/** ms that pass at a time, and that an election may take. */
const STEP = 10;
const ELECTION = 60_000;

/** Five nodes whose time passes only when it is told to. */
class Five {
  readonly network = new MemoryNetwork();
  readonly nodes = new Map<number, RaftNode<number>>();
  readonly applied: string[] = [];
  readonly #clocks = new Map<number, ManualTimers>();

  async start(): Promise<void> {
    const members = IDS.map((id) => ({ id, address: `memory:${id}` }));
    for (const id of IDS) {
      const timers = new ManualTimers({ seed: id });
      const apply = (command: Uint8Array, { index }: { readonly index: number }) => {
        this.applied.push(new TextDecoder().decode(command));
        return index;
      };
      const transport = new MemoryTransport(this.network, id);
      const limits = { proposalTimeout: ELECTION * 10, changeTimeout: ELECTION * 10 };
      const parts = { transport, storage: new MemoryStorage(), timers, machine: { apply } };
      const node = new RaftNode<number>({ cluster: 7n, id, members, ...parts, capacity: TIMES, ...limits });
      await node.start();
      this.nodes.set(id, node);
      this.#clocks.set(id, timers);
    }
  }

  node(id: number): RaftNode<number> {
    return this.nodes.get(id) as RaftNode<number>;
  }

  leads(id: number): boolean {
    return this.node(id).isLeader;
  }

  /** Time passes for some of them. */
  async pass(ids: readonly number[], ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP) {
      for (const id of ids) this.#clocks.get(id)?.advance(STEP);
      await ticks(4);
    }
  }

  /** Time passes until one of these leads. */
  async elect(ids: readonly number[]): Promise<number> {
    for (let passed = 0; passed < ELECTION; passed += STEP) {
      await this.pass(ids, STEP);
      const leader = ids.find((id) => this.leads(id));
      if (leader !== undefined) return leader;
    }
    throw new Error("nobody was elected");
  }

  /** A node's clock leaps, so that it finds that it has heard of no majority. */
  async depose(id: number): Promise<void> {
    this.#clocks.get(id)?.advance(5 * TIMES.electionTimeout);
    await ticks(30);
  }
}

async function ticks(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

/**
 * Node `a` leads and gives what it is asked for to `c` alone. Another leader then truncates that at `a`, which leads again and
 * uses the same indexes; only `c` still has the first entries, and can be elected by the other two.
 */
async function loseAtLeader(five: Five, ask: (leader: RaftNode<number>) => Promise<unknown>) {
  const { network } = five;
  const a = await five.elect(IDS);
  await five.pass(IDS, 300);
  const [c = 0, ...rest] = IDS.filter((id) => id !== a);
  network.filter = (from, to) => (from === a && to === c) || (from === c && to === a);
  let outcome: unknown = "none yet";
  void ask(five.node(a)).then(
    (value) => (outcome = value ?? "done"),
    (error: unknown) => (outcome = error),
  );
  await ticks(30);
  network.filter = (from, to) =>
    from !== c && to !== c && (five.leads(from) ? to === a : five.leads(to) ? from === a : from !== a && to !== a);
  await five.depose(a);
  const b = await five.elect(rest);
  await five.pass([b], 300);
  const others = rest.filter((id) => id !== b);
  network.filter = (from, to) => [a, ...others].includes(from) && [a, ...others].includes(to) && !five.leads(from);
  await five.elect([a]);
  for (const text of ["r", "s", "t"]) {
    five
      .node(a)
      .propose(new TextEncoder().encode(text))
      .catch(() => undefined);
  }
  await ticks(30);
  return { a, b, c, others, outcome: () => outcome };
}

describe("what the leader's log has lost", () => {
  let five: Five;

  afterEach(async () => {
    await Promise.all([...five.nodes.values()].map((node) => node.stop()));
  });

  it.each([
    ["a command", (leader: RaftNode<number>) => leader.propose(new TextEncoder().encode("first"))],
    ["a change of membership", (leader: RaftNode<number>) => leader.addMember({ id: 9, address: "memory:9" })],
  ])("%s is not said to be lost while another member may commit it, and is answered when that does", async (_, ask) => {
    five = new Five();
    await five.start();
    const { c, others, outcome } = await loseAtLeader(five, ask);
    expect(outcome()).toBe("none yet");
    five.network.filter = (from, to) => [c, ...others].includes(from) && [c, ...others].includes(to);
    await five.elect([c]);
    five.network.filter = undefined;
    await five.pass(IDS, 3000);
    expect(outcome()).not.toBeInstanceOf(Error);
    expect(outcome()).not.toBe("none yet");
  });

  it("is said to be lost as soon as a later leader has committed its first entry without it", async () => {
    five = new Five();
    await five.start();
    const { a, b, others, outcome } = await loseAtLeader(five, (leader) =>
      leader.propose(new TextEncoder().encode("first")),
    );
    await five.depose(a);
    five.network.filter = (from, to) => [a, b, ...others].includes(from) && [a, b, ...others].includes(to);
    const before = five.applied.length;
    await five.elect([b, ...others]);
    await five.pass([b, ...others], 300);
    expect(outcome()).toBeInstanceOf(LostError);
    expect(five.applied.slice(before)).not.toContain("first");
  });
});
