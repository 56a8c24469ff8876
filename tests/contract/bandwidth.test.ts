/**
 * Slow links. With little bandwidth, the bytes in flight must not hold heartbeats and their replies back for an
 * election timeout. With a long latency, acknowledgements are always about entries from before the latest heartbeat.
 */

import { describe, expect, it } from "vitest";
import { MemberRole, MessageKind } from "../../host/core/abi.js";
import type { Capacity } from "../../host/core/plan.js";
import { kindOf } from "../../sim/core-world/network.js";
import { cores } from "./support/cores.js";
import { CAPACITY, OK, Scenario } from "./support/scenario.js";

/** Bytes in a ms: 6,400 in an election timeout. */
const BANDWIDTH = 64;
/** Far more than such a link carries in an election timeout. */
const LARGE = {
  windowEntries: 256,
  windowBytes: 1 << 17,
  maxMessage: 1 << 14,
  inflightMessages: 64,
  inflightBytes: 1 << 16,
  uncommittedBytes: 1 << 16,
};
const COMMAND = "x".repeat(200);
const COMMANDS = 160;
/** Enough for all of them to arrive, in ms. */
const LONG = 60 * CAPACITY.electionTimeout;

describe.each(cores)("bandwidth on $name", ({ make }) => {
  /** Node 1 leads two others. */
  function led(capacity: Partial<Capacity> = {}): Scenario {
    const w = new Scenario(make(), { nodes: 3, capacity: { ...LARGE, ...capacity } });
    w.elect(1);
    return w;
  }

  /** Node 1 gets commands until it refuses one. */
  function fill(w: Scenario): void {
    w.batch(1, () => {
      while (w.propose(1, COMMAND) === OK);
    });
  }

  /** The same twice in each of so many election timeouts. */
  function load(w: Scenario, timeouts: number): void {
    for (let i = 0; i < 2 * timeouts; i++) {
      fill(w);
      w.live(CAPACITY.electionTimeout / 2);
    }
  }

  /** The ms that the link to node 2 needs for the messages on it. */
  function queueOf(w: Scenario): number {
    return w.world.network.link(1, 2).messages.reduce((sum, { length }) => sum + length, 0) / w.bandwidth;
  }

  it("a leader with much to send over slow links keeps its leadership, and everything arrives", () => {
    const w = led();
    w.bandwidth = BANDWIDTH;
    for (let i = 0; i < COMMANDS; i++) expect(w.propose(1, COMMAND)).toBe(OK);
    w.live(LONG);
    expect(w.describe(1)).toBe(`LEADER t1 commit=${COMMANDS + 1}`);
    for (const id of [2, 3]) expect(w.applied(id)).toBe(w.applied(1));
  });

  it("a leader that has sent much over fast links keeps its leadership when they become slow", () => {
    const w = led();
    for (let i = 0; i < 4; i++) {
      for (let j = 0; j < COMMANDS; j++) w.propose(1, COMMAND);
      w.deliverAll();
    }
    w.bandwidth = BANDWIDTH;
    for (let i = 0; i < COMMANDS; i++) {
      expect(w.propose(1, COMMAND)).toBe(OK);
      w.live(5);
    }
    w.live(LONG);
    expect(w.describe(1)).toBe(`LEADER t1 commit=${5 * COMMANDS + 1}`);
  });

  it("on links that have become slow, the queue falls below an election timeout", () => {
    const w = led();
    w.bandwidth = 4 * BANDWIDTH;
    load(w, 10);
    w.bandwidth = BANDWIDTH;
    load(w, 2);
    for (let i = 0; i < 10; i++) {
      load(w, 1);
      expect(queueOf(w)).toBeLessThan(CAPACITY.electionTimeout);
    }
  });

  it("a long link that was full, and is idle now, gets no burst of its whole credit", () => {
    const w = led();
    w.bandwidth = 8 * BANDWIDTH;
    w.latency = CAPACITY.electionTimeout / 4 - 2;
    load(w, 10);
    w.live(15 * CAPACITY.electionTimeout);
    fill(w);
    expect(queueOf(w)).toBeLessThan(CAPACITY.electionTimeout / 4);
  });

  it("a follower that receives a snapshot over a slow link hears from its leader in time", () => {
    // What the snapshot covers has left the window.
    const w = led({ windowEntries: 16 });
    w.isolate(3);
    for (let i = 0; i < COMMANDS; i++) w.commit(1, COMMAND);
    w.snapshot(1);
    w.heal();
    // From now on the leader needs node 3.
    w.crash(2);
    w.bandwidth = BANDWIDTH;
    w.live(LONG);
    expect(w.describe(1)).toBe(`LEADER t1 commit=${COMMANDS + 1}`);
    expect(w.node(3).counts.installs).toBe(1);
    expect(w.applied(3)).toBe(w.applied(1));
  });

  describe("on a link whose round trip is nearly half the election timeout", () => {
    const LATENCY = CAPACITY.electionTimeout / 4 - 2;

    /** Commands that commit in so many election timeouts, while more are offered than the window takes. */
    function commitsIn(w: Scenario, timeouts: number): number {
      const before = w.state(1).commit;
      for (let i = 0; i < 10 * timeouts; i++) {
        fill(w);
        w.live(CAPACITY.electionTimeout / 10);
      }
      return w.state(1).commit - before;
    }

    it("a window of entries commits in every round trip", () => {
      const w = led({ maxMessage: 2048, inflightBytes: 8192, uncommittedBytes: 16384 });
      w.latency = LATENCY;
      commitsIn(w, 6);
      expect(commitsIn(w, 4) * COMMAND.length).toBeGreaterThan(0.8 * 8 * 8192);
    });

    /** Node 3 has begun to receive a snapshot, and the leader has several chunks in flight. */
    function sendingChunks(): Scenario {
      const w = led({ windowEntries: 16, maxMessage: 1024 });
      w.isolate(3);
      for (let i = 0; i < COMMANDS; i++) w.commit(1, COMMAND);
      w.snapshot(1);
      w.heal();
      w.latency = LATENCY;
      for (let ms = 0; ms < LONG && chunksInFlight(w) < 3; ms++) w.live(1);
      expect(chunksInFlight(w)).toBeGreaterThanOrEqual(3);
      return w;
    }

    function chunksInFlight(w: Scenario): number {
      return w.world.network.link(1, 3).messages.filter((one) => kindOf(one) === MessageKind.INSTALL_SNAPSHOT).length;
    }

    it("a snapshot arrives with several chunks in flight, each of them once", () => {
      const w = sendingChunks();
      w.live(10 * CAPACITY.electionTimeout);
      expect(w.applied(3)).toBe(w.applied(1));
      expect(w.node(1).counts.chunksRead).toBeLessThanOrEqual(w.node(3).counts.chunksWritten + 1);
    });

    it("after chunks were lost, the rest of the snapshot arrives one chunk at a time", () => {
      const w = sendingChunks();
      w.drop(1, 3);
      w.live(2 * CAPACITY.electionTimeout);
      for (let ms = 0; ms < LONG && w.node(3).counts.installs === 0; ms++) {
        expect(chunksInFlight(w)).toBeLessThanOrEqual(1);
        w.live(1);
      }
      expect(w.applied(3)).toBe(w.applied(1));
    });
  });

  describe("when a response takes longer than the time between two heartbeats, and commands keep coming", () => {
    const { LEARNER, PROMOTE, VOTER, WITNESS } = MemberRole;
    const old = [{ id: 1 }, { id: 2 }, { id: 3 }];

    /** Nodes 1 to 3 vote, and node 4 has been added with these roles. */
    function growing(roles: number): Scenario {
      const isWitness = (roles & WITNESS) !== 0;
      const w = new Scenario(make(), {
        nodes: [{}, {}, {}, { isStranger: true, isWitness }],
        members: old,
        capacity: LARGE,
      });
      w.elect(1);
      w.latency = 1.5 * CAPACITY.heartbeat;
      expect(w.reconfigure(1, [...old, { id: 4, roles }])).toBe(OK);
      return w;
    }

    /** A command every ms, until something holds. */
    function proposeUntil(w: Scenario, holds: () => boolean): void {
      for (let ms = 0; ms < LONG; ms++) {
        if (holds()) return;
        expect(w.propose(1, "x")).toBe(OK);
        w.live(1);
      }
      throw new Error(`it does not hold: ${w.describe(1)}, members ${w.members(1)}`);
    }

    it.each([
      ["a learner", LEARNER | PROMOTE, "1 2 3 4"],
      ["a witness", LEARNER | PROMOTE | WITNESS, "1 2 3 4W"],
    ])("%s that keeps up becomes a voter by itself", (_, roles, members) => {
      const w = growing(roles);
      proposeUntil(w, () => w.members(1) === members);
    });

    it.each([
      ["a learner", 0, "1 2 3 4"],
      ["a witness", WITNESS, "1 2 3 4W"],
    ])("%s that keeps up can be made a voter", (_, roles, members) => {
      const w = growing(LEARNER | roles);
      proposeUntil(w, () => w.reconfigure(1, [...old, { id: 4, roles: VOTER | roles }]) === OK);
      expect(w.members(1)).toBe(members);
    });
  });
});
