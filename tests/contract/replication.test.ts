/**
 * Replication and commit (paper 5.3, 5.4.2; thesis 10.2): the leader's messages, the follower's checks, and the commit
 * rule.
 */

import { describe, expect, it } from "vitest";
import { ReadKind } from "../../host/core/abi.js";
import { encodeAppend, encodeAppendReply } from "../../sim/base/messages.js";
import { cores } from "./support/cores.js";
import { CAPACITY, entriesOf, from, OK, Scenario, text } from "./support/scenario.js";

describe.each(cores)("replication on $name", ({ make }) => {
  // Paper figure 8 and 5.4.2.
  it("figure 8: an entry of an old term on a majority is not committed until one of the leader's own term is", () => {
    const w = new Scenario(make(), {
      nodes: [
        { terms: [1, 2], term: 3 },
        { terms: [1, 2], term: 3 },
        { terms: [1] },
        { terms: [1] },
        { terms: [1, 3] },
      ],
    });
    w.isolate(5);
    w.forgetLeaders();
    w.expire(1);
    while (w.state(1).term < 4 || w.state(1).leader !== 1) {
      const next = w.world.network.inFlight()[0];
      if (next === undefined) throw new Error("node 1 was not elected");
      w.deliver(next.from, next.to);
    }
    w.drop();
    // Entry 2 of term 2 reaches nodes 1, 2 and 3; the entry of term 4 after it does not.
    for (const id of [2, 3]) w.inject(encodeAppendReply(from(id, 1, 4), { match: 2 }));
    expect(w.log(1)).toBe("1:1 2:2 3:4");
    expect(w.describe(1)).toBe("LEADER t4 commit=0");
    w.drop();
    w.heartbeat(1);
    w.deliverAll();
    expect(w.describe(1)).toBe("LEADER t4 commit=3");
  });

  it("an old, shorter append that arrives late or twice removes nothing, and the match index never falls", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.propose(1, "a");
    w.world.duplicate(w.world.network.link(1, 2), 0);
    w.propose(1, "b");
    w.propose(1, "c");
    const link = w.world.network.link(1, 2);
    while (link.messages.length > 1) w.deliverAt(1, 2, link.messages.length - 1);
    w.deliverAll();
    expect(w.log(2)).toBe("1:1 2:1 3:1 4:1");
    w.inject(encodeAppend(from(1, 2, 1), { prevIndex: 1, prevTerm: 1, entries: [{ term: 1, payload: "a" }] }));
    expect(w.log(2)).toBe("1:1 2:1 3:1 4:1");
    w.inject(encodeAppendReply(from(2, 1, 1), { match: 2 }));
    w.drop();
    w.propose(1, "d");
    expect(w.inFlight(1, 2)).toEqual(["1 -> 2 APPEND t1 prev=4/1 entries=5:1 commit=4"]);
  });

  it("appends that overtake each other are all taken in the end", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    for (const command of ["a", "b", "c"]) w.propose(1, command);
    w.transcript();
    w.deliverAt(1, 2, 2);
    w.deliver(2, 1);
    w.drop(1, 3);
    w.deliverAll();
    expect(w.transcript()).toBe(
      text(`
        1 -> 2 APPEND t1 prev=3/1 entries=4:1 commit=1
        2 -> 1 REJECTED t1 prev=3 hint=1/1 match=1
        1 -> 2 APPEND t1 prev=1/1 entries=2:1 commit=1
        1 -> 2 APPEND t1 prev=2/1 entries=3:1 commit=1
        1 -> 2 APPEND t1 prev=1/1 entries=2:1,3:1,4:1 commit=1
        2 -> 1 APPENDED t1 match=2
           1: commit 2
        2 -> 1 APPENDED t1 match=3
           1: commit 3
        2 -> 1 APPENDED t1 match=4
           1: commit 4
        1 -> 2 APPEND t1 prev=2/1 entries=3:1,4:1 commit=2
           2: commit 2
        1 -> 2 APPEND t1 prev=4/1 commit=3 quiet
           2: commit 3
        1 -> 2 APPEND t1 prev=4/1 commit=4 quiet
           2: commit 4
        2 -> 1 APPENDED t1 match=4
      `),
    );
    expect(w.log(2)).toBe("1:1 2:1 3:1 4:1");
  });

  // Thesis 10.2.1.
  it("the in-flight window fills, sending pauses, and one acknowledgement frees one slot", () => {
    const w = new Scenario(make(), { nodes: 3, capacity: { inflightMessages: 2 } });
    w.elect(1);
    w.isolate(3);
    for (const command of ["a", "b", "c", "d"]) w.propose(1, command);
    expect(w.inFlight(1, 2)).toEqual([
      "1 -> 2 APPEND t1 prev=1/1 entries=2:1 commit=1",
      "1 -> 2 APPEND t1 prev=2/1 entries=3:1 commit=1",
    ]);
    w.deliver(1, 2);
    w.deliver(2, 1);
    expect(w.inFlight(1, 2)).toEqual([
      "1 -> 2 APPEND t1 prev=2/1 entries=3:1 commit=1",
      "1 -> 2 APPEND t1 prev=3/1 entries=4:1,5:1 commit=2",
    ]);
  });

  it("the in-flight window is bounded in bytes too", () => {
    const w = new Scenario(make(), { nodes: 3, capacity: { inflightMessages: 16, inflightBytes: 256 } });
    w.elect(1);
    w.isolate(3);
    for (let i = 0; i < 6; i++) w.propose(1, "x".repeat(84));
    // Each entry has 104 bytes: entries are sent until 256 bytes are in flight.
    expect(w.inFlight(1, 2)).toHaveLength(3);
    w.deliver(1, 2);
    w.deliver(2, 1);
    expect(w.inFlight(1, 2)).toHaveLength(3);
  });

  it("the bound on uncommitted bytes refuses proposals, and what the algorithm itself needs passes", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.isolate(1);
    const responses: string[] = [];
    while (responses.at(-1) !== "BUSY") responses.push(w.propose(1, "x".repeat(100)));
    // 120 bytes per entry.
    expect(responses.filter((response) => response === OK)).toHaveLength(Math.floor(CAPACITY.uncommittedBytes / 120));
    for (let i = 0; i < 12 && w.node(1).leads; i++) w.heartbeat(1);
    w.drop();
    w.heal();
    w.elect(1);
    expect(w.log(1).split(" ").at(-1)).toBe(`${responses.length + 1}:2`);
    expect(w.state(1).commit).toBe(responses.length + 1);
    expect(w.propose(1, "x")).toBe(OK);
  });

  it("a proposal longer than a message carries is refused, and the longest one passes", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    const { maxPayload } = w.node(1).core;
    expect(w.propose(1, "x".repeat(maxPayload + 1))).toBe("TOO_LARGE");
    expect(w.propose(1, "x".repeat(maxPayload))).toBe(OK);
    w.deliverAll();
    expect(w.applied(3)).toBe(`2:${"x".repeat(maxPayload)}`);
  });

  it("a follower that is behind the leader's window is served from storage", () => {
    const w = new Scenario(make(), { nodes: 3, capacity: { windowEntries: 16 } });
    w.elect(1);
    w.isolate(3);
    for (let i = 0; i < 60; i++) {
      w.propose(1, `${i}`);
      w.deliverAll();
    }
    expect(w.state(1).first).toBeGreaterThan(40);
    w.heal();
    w.heartbeat(1);
    w.deliverAll();
    expect(w.log(3)).toBe(w.log(1));
    expect(w.applied(3)).toBe(w.applied(1));
    expect(w.node(1).counts.reads).toBeGreaterThan(0);
  });

  it("storage that cannot answer yet is asked again, and meanwhile nobody else waits", () => {
    const w = new Scenario(make(), { nodes: 3, capacity: { windowEntries: 16 } });
    w.elect(1);
    w.isolate(3);
    for (let i = 0; i < 60; i++) {
      w.propose(1, `${i}`);
      w.deliverAll();
    }
    w.heal();
    w.node(1).readsDeferred = true;
    w.heartbeat(1);
    w.deliverAll();
    expect(w.state(3).last).toBe(1);
    w.propose(1, "x");
    w.deliverAll();
    expect(w.state(2).commit).toBe(62);
    w.node(1).readsDeferred = false;
    w.heartbeat(1);
    w.deliverAll();
    expect(w.log(3)).toBe(w.log(1));
  });

  // Paper 5.3, end.
  it("hints find the position where two logs parted in a few rounds, however many terms ago", () => {
    const shared = new Array<number>(4).fill(1);
    const leader = { terms: [...shared, ...Array.from({ length: 10 }, (_, i) => 2 + 2 * i)], term: 30 };
    const follower = { terms: [...shared, ...Array.from({ length: 10 }, (_, i) => 3 + 2 * i)], term: 30 };
    const w = new Scenario(make(), { nodes: [leader, leader, follower] });
    w.mute(1, 3);
    w.elect(1);
    w.heal();
    w.transcript();
    w.heartbeat(1);
    w.drop(1, 2);
    w.deliverAll();
    const lines = w.transcript().split("\n");
    expect(lines.filter((line) => line.includes("REJECTED")).length).toBeLessThanOrEqual(11);
    expect(w.log(3)).toBe(w.log(1));
  });

  it("hints skip whole terms: a long divergent term costs one round", () => {
    const leader = { terms: [1, 1, ...new Array<number>(12).fill(4)], term: 5 };
    const follower = { terms: [1, 1, ...new Array<number>(12).fill(2), 3, 3], term: 5 };
    const w = new Scenario(make(), { nodes: [leader, leader, follower] });
    w.mute(1, 3);
    w.elect(1);
    w.heal();
    w.transcript();
    w.heartbeat(1);
    w.drop(1, 2);
    w.deliverAll();
    const rejections = w
      .transcript()
      .split("\n")
      .filter((line) => line.includes("REJECTED"));
    expect(rejections.length).toBeLessThanOrEqual(2);
    expect(w.log(3)).toBe(w.log(1));
  });

  it("a rejection that comes late moves nothing back", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.propose(1, "a");
    w.deliverAll();
    w.inject(encodeAppendReply(from(2, 1, 1), { rejected: 1, hintIndex: 0, hintTerm: 0 }));
    w.drop();
    w.propose(1, "b");
    expect(w.inFlight(1, 2)).toEqual(["1 -> 2 APPEND t1 prev=2/1 entries=3:1 commit=2"]);
  });

  // The echoed clock and the log bound what a correct follower can say.
  it("an acknowledgement of what was never sent is refused", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    expect(w.inject(encodeAppendReply(from(2, 1, 1), { match: 9 }))).toBe("CONTRADICTION");
    expect(w.inject(encodeAppendReply(from(2, 1, 1), { sent: 1e9 }))).toBe("CONTRADICTION");
    expect(w.describe(1)).toBe("LEADER t1 commit=1");
  });

  it("a second leader of a term, and a change of what is committed, are refused", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.propose(1, "a");
    w.deliverAll();
    expect(w.inject(encodeAppend(from(3, 2, 1), {}))).toBe("CONTRADICTION");
    const entries = entriesOf([2]);
    expect(w.inject(encodeAppend(from(3, 2, 2), { prevIndex: 1, prevTerm: 1, entries }))).toBe("CONTRADICTION");
    expect(w.describe(2)).toBe("FOLLOWER t1 commit=2");
  });

  // Paper figure 2: min(leaderCommit, index of last new entry): later entries may differ from the leader's.
  it("a commit index is believed only as far as the follower's log is known to be the leader's", () => {
    const w = new Scenario(make(), { nodes: [{ terms: [1, 2, 2] }, { terms: [1, 2, 2] }, { terms: [1, 1, 1] }] });
    w.isolate(3);
    w.elect(1);
    w.inject(encodeAppend(from(1, 3, 3), { prevIndex: 1, prevTerm: 1, commit: 3 }));
    expect(w.describe(3)).toBe("FOLLOWER t3 commit=1");
    expect(w.applied(3)).toBe("1:1/1");
    w.heal();
    w.heartbeat(1);
    w.deliverAll();
    expect(w.log(3)).toBe("1:1 2:2 3:2 4:3");
    expect(w.applied(3)).toBe("1:1/1 2:2/2 3:3/2");
  });

  it("followers learn of a commit at once, by a quiet message that they do not answer", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.isolate(3);
    w.propose(1, "x");
    w.deliver(1, 2);
    w.deliver(2, 1);
    expect(w.inFlight()).toEqual(["1 -> 2 APPEND t1 prev=2/1 commit=2 quiet"]);
    w.deliver(1, 2);
    expect(w.inFlight()).toEqual([]);
    expect(w.applied(2)).toBe("2:x");
  });

  it("a follower with less room takes what fits, acknowledges that, and gets the rest later", () => {
    const w = new Scenario(make(), { nodes: [{}, {}, { capacity: { windowEntries: 16, windowBytes: 768 } }] });
    w.elect(1);
    w.isolate(3);
    for (let i = 0; i < 7; i++) w.propose(1, "x".repeat(100));
    w.deliverAll();
    w.heal();
    w.heartbeat(1);
    w.deliverAll();
    expect(w.log(3)).toBe(w.log(1));
    expect(w.applied(3)).toBe(w.applied(1));
  });

  it("an unreachable follower is probed again by the next heartbeat, and loses nothing", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.propose(1, "a");
    w.drop(1, 3);
    w.world.unreachable(w.node(1), 3);
    w.propose(1, "b");
    expect(w.inFlight(1, 3)).toEqual([]);
    w.deliverAll();
    w.heartbeat(1);
    w.deliverAll();
    expect(w.applied(3)).toBe("2:a 3:b");
  });

  it("a leader that is elected again does not count what somebody held in its earlier term", () => {
    const w = new Scenario(make(), { nodes: 5 });
    w.elect(1);
    // Only node 2 acknowledges three more entries, which is too few to commit them.
    w.isolate(3, 4, 5);
    for (const command of ["a", "b", "c"]) w.propose(1, command);
    w.deliverAll();
    expect(w.describe(1)).toBe("LEADER t1 commit=1");
    // The others elect node 3, and all three are replaced.
    w.elect(3);
    w.heal();
    w.rounds(3, 2);
    expect(w.log(2)).toBe("1:1 2:2");
    // Node 1 leads again, and node 2 does not hear of it: nodes 1 and 3 are two of five.
    w.isolate(2);
    w.elect(1);
    w.isolate(4, 5);
    for (const command of ["d", "e"]) w.propose(1, command);
    w.deliverAll();
    expect(w.log(3)).toBe("1:1 2:2 3:3 4:3 5:3");
    expect(w.describe(1)).toBe("LEADER t3 commit=3");
  });

  it("what somebody held in a leader's earlier term, and was replaced since, is looked at anew", () => {
    const w = new Scenario(make(), { nodes: 5 });
    w.elect(1);
    w.isolate(3, 4, 5);
    for (const command of ["a", "b", "c"]) w.propose(1, command);
    w.deliverAll();
    w.heal();
    // Only node 2 keeps these entries.
    w.isolate(2);
    w.elect(3);
    w.commit(3, "d", "e", "f", "g");
    w.elect(1);
    w.heal();
    w.rounds(1, 5);
    expect(w.log(2)).toBe(w.log(1));
  });

  it("a leader that restarts, and whose clock begins anew, is not told of times before", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.world.advanceAll(1_000_000);
    w.elect(1);
    w.rounds(1, 2);
    w.crash(1);
    w.node(1).clock = 0;
    w.restart(1);
    w.elect(1);
    w.commit(1, "x");
    expect(w.applied(2)).toBe("3:x");
  });

  it("a response that comes very late does not make a leader forget that it has been answered since", () => {
    const w = new Scenario(make(), { nodes: 3 });
    w.elect(1);
    w.isolate(3);
    w.heartbeat(1);
    w.deliver(1, 2);
    w.world.holdUp(w.world.network.link(2, 1), 0);
    for (let i = 0; i < 2 * (CAPACITY.electionTimeout / CAPACITY.heartbeat); i++) {
      w.heartbeat(1);
      w.deliver(1, 2);
      w.deliver(2, 1);
    }
    w.world.letGo(0);
    w.deliver(2, 1);
    w.heartbeat(1);
    expect(w.describe(1)).toBe("LEADER t1 commit=1");
  });

  describe("to a follower that lost what it had acknowledged", () => {
    /** Node 3 restarts with only the first entry, and the leader is the same. */
    function restored(): Scenario {
      const w = new Scenario(make(), { nodes: 3 });
      w.elect(1);
      w.commitMany(1, 6);
      w.rounds(1);
      w.crash(3);
      w.loseLog(3, 2);
      w.restart(3);
      expect(w.log(3)).toBe("1:1");
      return w;
    }

    it("sends it again, so that the follower counts again when another one is down", () => {
      const w = restored();
      w.rounds(1, 2);
      expect(w.log(3)).toBe(w.log(1));
      w.crash(2);
      w.commit(1, "x");
      w.rounds(1);
      expect(w.applied(3)).toBe(w.applied(1));
    });

    it("does not extend its lease when the rejection arrives", () => {
      const w = new Scenario(make(), { nodes: 3, capacity: { leaseDrift: 50 } });
      w.elect(1);
      w.commitMany(1, 3);
      w.rounds(1);
      w.crash(3);
      w.loseLog(3, 2);
      w.restart(3);
      w.heartbeat(1);
      w.deliver(1, 3);
      w.isolate(1);
      w.world.advanceAll(CAPACITY.electionTimeout);
      w.deliver(3, 1);
      expect(w.read(1, ReadKind.LEASE).state).toBe("waiting");
    });

    it("does not count what it lost", () => {
      const w = restored();
      w.heartbeat(1);
      w.deliver(1, 3);
      w.deliver(3, 1);
      w.drop();
      w.isolate(2, 3);
      w.propose(1, "x");
      w.deliverAll();
      expect(w.state(1).commit).toBe(7);
    });

    it("takes a late rejection for what it is", () => {
      const w = new Scenario(make(), { nodes: 3 });
      w.elect(1);
      w.isolate(3);
      w.commitMany(1, 3);
      w.heal();
      w.heartbeat(1);
      w.deliverUntil(() => w.inFlight(3, 1).some((line) => line.includes("REJECTED")));
      const rejection = w.world.network.link(3, 1).messages.at(-1);
      const late = rejection?.bytes.slice(0, rejection.length) ?? new Uint8Array();
      w.deliverAll();
      w.transcript();
      w.inject(late);
      w.deliverAll();
      expect(w.transcript()).not.toContain("APPEND");
      expect(w.log(3)).toBe(w.log(1));
    });
  });
});
