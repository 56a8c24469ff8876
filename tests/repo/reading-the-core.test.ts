/** "Reading the core" quotes the source as it is, and shows what the shipped core does. */

import { readFileSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { Node } from "../../host/core/abi.js";
import { CoreNode } from "../../host/core/node.js";
import { Scenario } from "../../sim/core-world/scenario.js";
import { V8Core } from "../../sim/engines/v8-core.js";

const PAGE = readFileSync("docs/internals/reading-the-core.md", "utf8");
const unindented = (code: string) => code.replace(/^ +/gm, "");

it("each excerpt is in the file that it names", () => {
  const excerpts = [...PAGE.matchAll(/```ts\n(.*?)(\n.*?)```/gs)];
  expect(excerpts).not.toEqual([]);
  for (const [, comment = "", code = ""] of excerpts)
    expect(unindented(readFileSync(comment.replace("// ", ""), "utf8"))).toContain(unindented(code));
});

it.each([
  ["The follower is behind", [1, 1, 1, 3]],
  ["The leader skips", [1, 1, 1, 2, 2, 2, 2, 2, 2]],
  ["The follower skips", [1, 1, 1, 3, 4, 4, 6, 6, 6]],
])("%s: the drawn logs and hints are those of a run", (heading, follower) => {
  const nodes = [[1, 1, 1, 3, 3, 3, 5, 5, 5], follower, [1, 1, 1]].map((terms) => ({ terms, term: 6 }));
  const cluster = new Scenario(new V8Core(), { nodes });
  cluster.forgetLeaders();
  cluster.expire(1);
  cluster.deliverUntil(() => cluster.node(1).leads);
  const row = (title: string, id: number, part: "$1" | "$2") => {
    const cells = cluster.log(id).replace(/(\d+):(\d+)/g, part);
    return title.padEnd(7) + cells.replace(/ ?\d+/g, (cell) => cell.padStart(3));
  };
  const logs = [row("index", 1, "$1"), row("node 1", 1, "$2"), row("node 2", 2, "$2")];

  cluster.deliverUntil(() => cluster.log(2) === cluster.log(1));
  const transcript = cluster.transcript().replace(/ (commit|match)=\d+/g, "");
  const messages = transcript.match(/^(1 -> 2 APPEND|2 -> 1 REJECTED| +2: truncate).*/gm) ?? [];
  const drawing = PAGE.split(`### ${heading}\n`)[1]?.split("```")[1];
  expect(drawing).toBe(["text", ...logs, "", ...messages, ""].join("\n"));
});

it("the counters of reads are those of a run", () => {
  // A scenario does not show the core's inner fields.
  const start = vi.spyOn(CoreNode.prototype, "start");
  onTestFinished(() => start.mockRestore());
  const cluster = new Scenario(new V8Core(), { nodes: 3 });
  const { handle, instance } = start.mock.contexts[1] as CoreNode;
  const fields = ["readTicket", "readAsked", "readConfirmed", "readTold", "readIndex", "applied"] as const;
  const rows = [["on the follower", ...fields.map((field) => `\`${field}\``)]];
  const record = (step: string) => rows.push([step, ...fields.map((field) => `${instance.u64(handle + Node[field])}`)]);
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.deliverAmong(1, 3);

  cluster.read(2);
  record("a read arrives");
  cluster.read(2);
  cluster.read(2);
  record("two more reads arrive");
  cluster.deliver(2, 1);
  cluster.deliverAmong(1, 3);
  cluster.deliverOnly(1, 2, "READ");
  record("the leader confirms ticket 1");
  cluster.deliverAll();
  record("entry 2 is applied");
  cluster.heartbeat(1);
  cluster.deliver(1, 2);
  record("the next heartbeat prompts another request");
  cluster.deliverAll();
  record("the leader confirms ticket 3");

  const table = PAGE.split("\n\n").find((block) => block.startsWith("| on the follower"));
  expect(table?.match(/^\| .*/gm)).toEqual(rows.map((cells) => `| ${cells.join(" | ")} |`));
});
