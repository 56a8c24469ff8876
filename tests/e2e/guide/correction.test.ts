/** "Try a release on real data", "the log needs bundle" and "Correct one row", with three processes, under load. */

import { expect, test } from "vitest";
import type { journal } from "../../host/replica/machines.js";
import { startTraffic } from "../../support/traffic.js";
import { BUNDLE, block, Hosts, IDS } from "./hosts.js";
import { Reader } from "./reader.js";

const DATA = "$(sed -n s/^DATA=//p env-3)";
const machineWith = (command = "", more = "") => `
  import { defineMachine } from "metalraft";
  const commands = { add: (lines, line) => lines.push(line), ${command} };
  const queries = { lines: (lines) => lines };
  export const bank = defineMachine({ name: "bank", initial: () => Array(8).fill(""), commands, queries, ${more} });`;

test("operating-replicas.md: a correction is tried, deployed beside a damaged bundle, and called", async () => {
  const reader = new Reader();
  const hosts = new Hosts(reader);
  const build = (...parts: string[]) => {
    reader.write("machine.mjs", machineWith(...parts));
    return reader.type(BUNDLE);
  };
  const buildCorrection = () => build("correctEmail: (lines, { id, email }) => (lines[id] = email)");
  await build().then(() => hosts.install());
  const client = await hosts.connect<typeof journal>(...IDS);
  const traffic = startTraffic((line) => client.commands.add(line), 50);

  const [inspect = ""] = block("--until 41").replace("/var/lib/app", DATA).split("\n");
  await build("", "version: 2, migrate(lines) { if (lines.length > 8) throw new Error('too many') }");
  await (await hosts.connect<typeof journal>(3)).commands.add("real data");
  hosts.service(3).kill("SIGTERM");
  await hosts.service(3).ended;
  expect(await reader.typeFailing(inspect)).toContain("too many");
  await buildCorrection().then(() => reader.type(inspect));

  await hosts.type(3, `truncate --size 9 ${DATA}/bundles/*/machine.cjs\nsystemctl restart app`);
  await hosts.service(3).ended;
  expect(hosts.service(3).stderr).toContain("the log needs bundle");
  await build().then(() => hosts.restart(3));

  await buildCorrection();
  for (const id of IDS) await hosts.restart(id);
  await reader.type(block("rollout dist/machine --node"), block("commands/correctEmail"));
  const linesOf = async (id: number) => (await hosts.connect<typeof journal>(id)).queries.lines();
  await traffic.finish(() => IDS.map(linesOf));
  for (const id of IDS) expect((await linesOf(id))[7]).toBe("ada@example.org");
});
