/** A client with a session on running nodes: it proposes the same command to one leader after the other. */

import { expect, test } from "vitest";
import { MemoryNetwork, MemoryStorage, MemoryTransport, RaftError, RaftNode, RealTimers } from "../../../host/index.js";
import { ClientSession } from "../../../host/session/client.js";
import { encodeEnvelope } from "../../../host/session/envelope.js";
import { LogClock } from "../../../host/session/log-clock.js";
import { SessionMachine } from "../../../host/session/machine.js";
import { resultOf, type SessionResponse } from "../../../host/session/responses.js";
import { Clock } from "../../support/clocks.js";
import { InProcessCluster } from "../../support/in-process-cluster.js";
import { QUICK } from "../../support/memory-cluster.js";
import { snapshotOf, Tape, TEXT_RESULTS, text } from "./session-tape.js";

const SIZE = 5;

class Part {
  readonly tape = new Tape();
  readonly machine = new SessionMachine(this.tape, TEXT_RESULTS);
  readonly clock = new LogClock(
    () => this.machine.logTime,
    () => performance.now(),
  );
  readonly node: RaftNode<SessionResponse<string>>;

  constructor(network: MemoryNetwork, id: number) {
    this.node = new RaftNode({
      cluster: 5n,
      id,
      members: Array.from({ length: SIZE }, (_, i) => ({ id: i + 1, address: `memory:${i + 1}` })),
      transport: new MemoryTransport(network, id),
      storage: new MemoryStorage(),
      timers: new RealTimers(),
      machine: this.machine,
      capacity: QUICK,
    });
  }
}

class SessionCluster extends InProcessCluster<Part> {
  readonly #network = new MemoryNetwork();

  async start(id: number): Promise<void> {
    await this.started(id, new Part(this.#network, id)).node.start();
  }

  leader(): Promise<Part> {
    return this.until(() => [...this.running.values()].find(({ node }) => node.isLeader));
  }

  /** Proposes until there is a response. The command is encoded anew for each leader. */
  async insist(encode: (time: number) => Uint8Array): Promise<SessionResponse<string>> {
    for (;;) {
      const { clock, node } = await this.leader();
      try {
        return await node.propose(encode(clock.now()));
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
      }
    }
  }

  protected stopMember({ node }: Part): Promise<void> {
    return node.stop();
  }
}

test("a command whose outcome was lost with its leader is applied once, on every node", async () => {
  const cluster = new SessionCluster(SIZE, new Clock());
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  const registration = await cluster.insist((time) => encodeEnvelope({ kind: "register", time }));
  if (registration.kind !== "registered") throw new Error(registration.kind);
  const client = new ClientSession(registration.session);
  const expected: string[] = [];
  for (let round = 0; round < 2; round++) {
    // One that was done: the response is taken for lost. And one whose outcome nobody knows.
    const [done, open] = [client.begin(), client.begin()];
    const first = resultOf(await cluster.insist((time) => client.encode(done, text(`done ${round}`), time)));
    const { clock, node } = await cluster.leader();
    const lost = node.propose(client.encode(open, text(`open ${round}`), clock.now())).catch(() => undefined);
    await cluster.stop(node.status.id);
    await lost;

    const again = await cluster.insist((time) => client.encode(done, text(`done ${round}`), time));
    expect(again).toEqual({ kind: "applied", result: first, replayed: true });
    resultOf(await cluster.insist((time) => client.encode(open, text(`open ${round}`), time)));
    for (const sequence of [done, open]) client.end(sequence);
    expected.push(`done ${round}`, `open ${round}`);
  }
  const last = await cluster.leader();
  expect(last.tape.applied).toEqual(expected);
  const alive = [...cluster.running.values()];
  expect(alive).toHaveLength(SIZE - 2);
  await cluster.until(() => alive.every(({ node }) => node.status.applied >= last.node.status.applied));
  for (const { machine } of alive) expect(snapshotOf(machine)).toEqual(snapshotOf(last.machine));
});
