/** The situations of docs/guide/raft.md. Each one needs one rule of Raft. */

import { UsageError } from "../../../host/base/usage-error.js";
import { EntryFrame, MessageFormat } from "../../../host/core/abi.js";
import { LATENCY, SPREAD, WRITE_TIME } from "../scenario/preset.js";
import type { Beat, Director, Situation } from "./director.js";

const FIRST_LEADER: Beat = ["Node 1 is elected, and commits its first entry.", (d) => d.elect(1)];

/** A write that fills a message, so that no other entry travels with it. */
function writeLarge({ branch }: Director, node: number): void {
  const length = branch.settings.capacity.maxMessage - MessageFormat.APPEND - EntryFrame.HEADER;
  branch.do({ do: "PROPOSE", node, client: 0, key: 0, write: true, length });
}

export const SITUATIONS: Readonly<Record<string, Situation>> = {
  elections: {
    title: "One vote per term",
    nodes: 3,
    mutant: "vote-twice-in-a-term",
    warnings: ["one vote a term"],
    beats: [
      ["The link between nodes 1 and 2 fails.", (d) => d.act({ do: "cut", from: 1, to: 2 })],
      [
        "Both time out at the same moment, and campaign.",
        (d) => {
          d.timeOut(1, 2);
          d.until(() => [1, 2].every((id) => d.node(id).core.state.term > 0));
        },
      ],
      [
        "Node 3 gets both requests for its vote.",
        (d) => d.wait(),
        "Node 3 votes for node 2, whose request came first, and refuses node 1. So term 1 has only one leader.",
      ],
    ],
  },
  "pre-vote": {
    title: "Pre-Vote protects a healthy leader",
    nodes: 3,
    mutant: "no-pre-vote",
    warnings: ["pre-vote"],
    beats: [
      FIRST_LEADER,
      [
        "Node 3 is cut off, and times out three times.",
        (d) => {
          d.act({ do: "cut off", node: 3 });
          for (let i = 0; i < 3; i++) d.timeOut(3);
          d.wait();
        },
        "Nobody answers its pre-vote requests, so node 3 stays in term 1.",
      ],
      [
        "Node 3 returns, and answers the next heartbeat.",
        (d) => {
          d.act({ do: "heal all" });
          d.wait();
        },
        "Node 3 has not raised its term, so node 1 remains the leader.",
      ],
    ],
  },
  replication: {
    title: "The leader’s log wins",
    nodes: 3,
    mutant: "conflict-kept",
    warnings: ["acknowledged matches"],
    beats: [
      FIRST_LEADER,
      [
        "Node 1 is cut off, and takes a write that reaches no other node.",
        (d) => {
          d.act({ do: "cut off", node: 1 });
          d.write(1);
        },
        "Entry 2 is only on node 1, so it is not committed, and the client gets no result.",
      ],
      ["Node 2 is elected, and commits another entry at that index.", (d) => d.elect(2)],
      [
        "Node 1 returns, and gets that entry.",
        (d) => {
          d.act({ do: "heal all" });
          d.wait();
        },
        "Node 1 replaces its entry 2 of term 1 with the leader’s entry 2 of term 2. All logs are equal again.",
      ],
    ],
  },
  "stale-log": {
    title: "A node with a stale log cannot lead",
    nodes: 3,
    mutant: "vote-for-any-log",
    warnings: [],
    beats: [
      FIRST_LEADER,
      [
        "Node 3 is cut off, and misses a write.",
        (d) => {
          d.act({ do: "cut off", node: 3 });
          d.write(1);
        },
      ],
      [
        "Node 1 crashes. Node 3 returns, and campaigns.",
        (d) => {
          d.act({ do: "crash", node: 1 }, { do: "heal all" });
          d.elect(3);
        },
        "Node 2 refuses its vote, because node 3 lacks entry 2. So node 3 cannot overwrite that committed write.",
      ],
      [
        "Node 2 campaigns.",
        (d) => d.elect(2),
        "Node 2 has every committed entry. It wins, and sends node 3 the missing write.",
      ],
    ],
  },
  "figure-8": {
    title: "Figure 8: on a majority, but not committed",
    nodes: 3,
    mutant: "earlier-term-committed-by-counting",
    warnings: [],
    beats: [
      FIRST_LEADER,
      [
        "Node 1 is cut off, and takes a large write.",
        (d) => {
          d.act({ do: "cut off", node: 1 });
          writeLarge(d, 1);
          d.wait();
        },
      ],
      [
        "Node 3 is elected, and is cut off before its entry leaves.",
        (d) => {
          d.campaign(3);
          d.withholds = (step) => step.do === "DELIVER" && step.from === 3;
          d.wait();
          d.act({ do: "cut off", node: 3 });
        },
        "Index 2 now holds an entry of term 1 on node 1, and an entry of term 2 on node 3.",
      ],
      [
        "Node 1 is elected again, and copies the large write to node 2.",
        (d) => {
          d.act({ do: "heal", from: 1, to: 2 });
          d.timeOut(1);
          d.wait();
          d.campaign(1);
          d.until(() => d.node(2).disk.written.last === 2);
          d.withholds = (step) => step.do === "DELIVER" && step.from !== 2;
          // Long enough for the acknowledgement, and too short for node 1 to step down.
          d.wait(WRITE_TIME + LATENCY + SPREAD);
        },
        "Entry 2 is on a majority, but it is not committed: it is from term 1, and the leader of term 3 counts copies only for entries of term 3. Node 3, whose log ends in term 2, could still win and overwrite it.",
      ],
      [
        "Node 1 crashes. Node 3 returns, and is elected.",
        (d) => {
          d.act({ do: "crash", node: 1 }, { do: "cut off", node: 1 }, { do: "heal", from: 2, to: 3 });
          d.withholds = (step) => step.do === "DELIVER" && step.from === 1;
          d.timeOut(3);
          d.wait();
          d.elect(3);
        },
        "Node 3 overwrites entry 2 on node 2. That is safe, because the entry was never committed.",
      ],
    ],
  },
  durability: {
    title: "Acknowledge only what is durable",
    nodes: 3,
    mutant: "acknowledgement-before-it-is-durable",
    warnings: ["durable before sent", "acknowledged matches", "commit quorum"],
    beats: [
      FIRST_LEADER,
      [
        "Node 3 is cut off. A write reaches node 2, whose disk is slow.",
        (d) => {
          d.act({ do: "cut off", node: 3 });
          d.withholds = (step) => step.do === "DURABLE" && step.node === 2;
          d.write(1);
        },
        "Node 2 holds back its acknowledgement until the entry is on its disk. So entry 2 is not committed.",
      ],
      [
        "Nodes 1 and 2 lose power. Node 2 restarts, without the write.",
        (d) => {
          d.act({ do: "crash", node: 1 }, { do: "restart", node: 2 }, { do: "heal all" });
          d.withholds = () => false;
        },
      ],
      ["Node 3 is elected.", (d) => d.elect(3), "The write is lost, but no client was told that it had succeeded."],
    ],
  },
  reads: {
    title: "A replaced leader must not answer reads",
    nodes: 3,
    mutant: "read-without-a-round",
    warnings: [],
    beats: [
      FIRST_LEADER,
      [
        "The process of node 1 stands still. Node 2 is elected, and commits a write.",
        (d) => {
          // With its last heartbeat acknowledged, a core that sends no new one for a read goes wrong too.
          d.until(() => d.branch.world.network.count === 0);
          d.act({ do: "cut off", node: 1 });
          d.branch.pause(1, true);
          d.elect(2);
          d.write(2);
        },
        "Node 1 still believes that it leads, and its state lacks the new write.",
      ],
      [
        "Node 1 wakes up, and gets a read.",
        (d) => {
          d.branch.pause(1, false);
          d.act({ do: "heal all" }, { do: "read", node: 1 });
          d.wait();
        },
        "Node 1 cannot get a majority to confirm its leadership. It steps down and refuses the read, so the client never sees stale data.",
      ],
    ],
  },
  snapshots: {
    title: "Keep what the snapshot lacks",
    nodes: 3,
    mutant: "compaction-past-the-snapshot",
    warnings: ["compaction", "acknowledged matches"],
    beats: [
      FIRST_LEADER,
      [
        "Node 1 commits a write, and begins a snapshot.",
        (d) => {
          d.write(1);
          d.withholds = (step) => step.do === "TELL";
          d.act({ do: "snapshot", node: 1 });
        },
      ],
      [
        "Two more writes are committed before the snapshot is complete.",
        (d) => {
          d.write(1);
          d.write(1);
          d.withholds = () => false;
          d.wait();
        },
        "The snapshot covers entries 1 and 2. Node 1 removes only those, and keeps entries 3 and 4.",
      ],
    ],
  },
  membership: {
    title: "A membership change needs both majorities",
    nodes: 3,
    mutant: "joint-commit-by-the-incoming-side",
    warnings: ["commit quorum"],
    beats: [
      FIRST_LEADER,
      [
        "Nodes 4 and 5 are to replace nodes 2 and 3. They join as learners.",
        (d) => {
          d.branch.want({ voters: [1, 4, 5], learners: [] });
          d.until(() => [2, 3, 4, 5].every((id) => d.node(id).disk.durable.last === 2));
        },
      ],
      [
        "Nodes 2 and 3 lose the others. Node 1 goes on with the change.",
        (d) => {
          for (const from of [2, 3]) for (const to of [1, 4, 5]) d.act({ do: "cut", from, to });
          d.wait();
        },
        "Entry 3 is the joint configuration. It cannot be committed without node 2 or 3, because it also needs a majority of the old members.",
      ],
      [
        "Node 2 is elected by the old members.",
        (d) => d.elect(2),
        "The change has failed, and no committed write is lost. Node 1 has stepped down, and node 2 is the only leader. Nodes 1, 2 and 3 are still the voters, so the change must be requested again.",
      ],
    ],
  },
};

/** @throws {UsageError} that lists the names */
export function situationNamed(name: string): Situation {
  const situation = Object.hasOwn(SITUATIONS, name) ? SITUATIONS[name] : undefined;
  if (situation !== undefined) return situation;
  throw new UsageError(`there is no situation "${name}". Choose one of: ${Object.keys(SITUATIONS).join(", ")}`);
}
