/** The guide to Raft agrees with the core's sources, and with the situations on the shipped core. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { shippedCore } from "../../../host/core/module.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { Api } from "../../../sim/explorer/api.js";
import { playSituation } from "../../../sim/explorer/situations/diagram.js";
import type { Beat } from "../../../sim/explorer/situations/director.js";
import { SITUATIONS, situationNamed } from "../../../sim/explorer/situations/situations.js";

const SECTIONS = readFileSync("docs/guide/raft.md", "utf8").split(/^## /m);
const withoutIndents = (text: string) => text.replace(/^ +/gm, "");

test.each(Object.entries(SITUATIONS))("%s has an excerpt and a link, and breaks no rule", (name, situation) => {
  const section = SECTIONS.find((text) => text.includes(`#situation=${name})`)) ?? "";
  const [, file = "", excerpt = ""] = /```ts\n\/\/ (assembly\/raft\/\S+)\n(.*?)```/s.exec(section) ?? [];
  let rest = withoutIndents(readFileSync(file, "utf8"));
  for (const piece of withoutIndents(excerpt).split("...\n")) {
    expect(rest).toContain(piece);
    rest = rest.slice(rest.indexOf(piece) + piece.length);
  }
  const { broken, rows } = playSituation(situation, new V8Core());
  expect(broken).toBeUndefined();
  expect(rows).toHaveLength(situation.beats.length);
});

test.each([
  ["elections", /^Node 3 gets a vote request from node 1.* refuses its vote$/],
  ["replication", /^Node 1 gets entry 2 from node 2.* removes its conflicting entries/],
  ["stale-log", /^Node 3 gets .* rejects the message, as the logs do not match/],
  ["reads", /steps down and refuses the read$/],
  ["snapshots", /compacts its log up to entry 2$/],
])("an event of %s states its effect", (name, effect) => {
  const api = new Api(shippedCore());
  api.situation(name);
  expect(api.news(0, 0, 1000).map(({ text }) => text)).toContainEqual(expect.stringMatching(effect));
});

test("a read that still waits at the end is a failure", () => {
  const reads = situationNamed("reads");
  const unanswered: Beat = ["Node 1 gets a read.", (d) => d.act({ do: "read", node: 1 })];
  const { broken } = playSituation({ ...reads, beats: [...reads.beats.slice(0, 1), unanswered] }, new V8Core());
  expect(broken?.detail).toBe("node 1 neither answers nor refuses a read");
});

test("an unknown name gets the list of situations", () => {
  expect(() => situationNamed("toString")).toThrow("Choose one of: elections, pre-vote");
});
