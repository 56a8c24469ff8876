/** The words for a running cluster's health. */

import { expect, test } from "vitest";
import * as v from "#included/valibot";
import { clusterSchema } from "../../../host/server/cluster/cluster-body.js";
import { healthOf } from "../../../sim/explorer/health.js";

/** @param members a letter for each: a voter or learner that answers, in upper case one that does not */
function health(members: string, leader: number) {
  const status = { id: 1, role: "FOLLOWER", term: 4, leader, commit: 0, applied: 0, lastIndex: 0, core: "" };
  const listed = [...members].map((letter, at) => ({
    id: at + 1,
    role: /v/i.test(letter) ? "voter" : "learner",
    witness: false,
    http: null,
    status: /[a-z]/.test(letter) ? status : null,
    problem: null,
  }));
  return healthOf(v.parse(clusterSchema, { cluster: "", node: 1, joint: false, members: listed, leaders: [] }));
}

test.each([
  ["vvv", 2, "healthy", "Node 2 leads in term 4."],
  ["vvv", 0, "warning", "There is no leader: writes wait for an election."],
  ["vVv", 1, "warning", "Node 2 is unreachable"],
  ["vVV", 0, "alarm", "Nodes 2 and 3 are unreachable: no quorum"],
  ["vVll", 0, "alarm", "Node 2 is unreachable: no quorum"],
])("members %s under leader %i: %s", (members, leader, level, headline) => {
  expect(health(members, leader)).toMatchObject({ level, headline });
});

test("the last spare voter is missed, a learner is not", () => {
  expect(health("vVv", 1).detail).toContain("One more failure stops all writes.");
  expect(health("vvvL", 1).detail).not.toContain("One more failure");
});
