/** The words for a running cluster's health. */

import { expect, test } from "vitest";
import * as v from "#included/valibot";
import { clusterSchema } from "../../../host/server/cluster/cluster-body.js";
import { healthOf } from "../../../sim/explorer/health.js";

/** The status of a voter with a fault, by its letter. */
const FAULTS: Readonly<Record<string, object>> = {
  h: { diskHangs: true, leader: 1 },
  d: { diskDamaged: true },
  w: { diskDamaged: true, running: false },
  c: { corrupt: true },
};

/** @param members a letter for each: a voter (v), a learner (l), or one of `FAULTS`; in upper case, it does not respond */
function health(members: string, leader: number, leaderlessMs = 0) {
  const status = { id: 1, role: "FOLLOWER", term: 4, leader, commit: 0, applied: 0, lastIndex: 0, core: "" };
  const listed = [...members].map((letter, at) => ({
    id: at + 1,
    role: /l/i.test(letter) ? "learner" : "voter",
    witness: false,
    http: null,
    status: /[a-z]/.test(letter) ? { ...status, ...FAULTS[letter] } : null,
    problem: null,
  }));
  return healthOf(
    v.parse(clusterSchema, { cluster: "", node: 1, joint: false, members: listed, leaders: [] }),
    leaderlessMs,
  );
}

test.each([
  ["vvv", 2, "healthy", "Node 2 leads in term 4."],
  ["vvv", 0, "warning", "There is no leader: writes wait for an election."],
  ["vVv", 1, "warning", "Node 2 is unreachable"],
  ["vVV", 0, "alarm", "Nodes 2 and 3 are unreachable: no quorum"],
  ["vVll", 0, "alarm", "Node 2 is unreachable: no quorum"],
  ["vhv", 1, "warning", "Node 2 has a disk that hangs"],
  ["hhv", 0, "alarm", "Nodes 1 and 2 have disks that hang: no quorum"],
  ["vdd", 1, "warning", "Nodes 2 and 3 have damaged disks"],
  ["vwV", 0, "alarm", "Node 3 is unreachable; node 2 has a damaged disk: no quorum"],
  ["vvc", 1, "alarm", "Node 3 has a wrong state"],
])("members %s under leader %i: %s", (members, leader, level, headline) => {
  expect(health(members, leader)).toMatchObject({ level, headline });
});

test("members that respond and elect no leader are an alarm after a while", () => {
  expect(health("vvv", 0, 3000).level).toBe("warning");
  expect(health("vvv", 0, 20_400)).toMatchObject({ level: "alarm", headline: "No leader for 20 s: writes fail" });
});

test("the last spare voter is missed, a learner is not", () => {
  expect(health("vVv", 1).detail).toContain("One more failure stops all writes.");
  expect(health("vvvL", 1).detail).not.toContain("One more failure");
});
