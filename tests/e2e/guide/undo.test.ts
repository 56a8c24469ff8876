/** "Undo a command" and "Restore a backup" of operating-replicas.md, with three processes. */

import { expect, test } from "vitest";
import { eventually } from "../../support/processes/harness.js";
import { startTraffic } from "../../support/traffic.js";
import { BUNDLE, block, Hosts, IDS } from "./hosts.js";
import { Reader } from "./reader.js";

type Bank = {
  commands: { deposit(state: unknown, line: string): number; wipe(state: unknown): number };
  queries: { lines(state: unknown): string[] };
};

const MACHINE = `
  import { defineMachine } from "metalraft";
  export const bank = defineMachine({
    name: "bank",
    initial: () => [],
    commands: { deposit: (lines, line) => lines.push(line), wipe: (lines) => (lines.length = 0) },
    queries: { lines: (lines) => lines },
  });`;

test("operating-replicas.md: a command is undone from a member that was killed under load", async () => {
  const reader = new Reader();
  const hosts = new Hosts(reader);
  reader.write("machine.mjs", MACHINE);
  await reader.type(BUNDLE);
  await hosts.install();
  const client = await hosts.connect<Bank>(...IDS);
  const traffic = startTraffic((line) => client.commands.deposit(line, { key: line }), 50);
  await eventually("a deposit", () => traffic.acknowledged[0]);
  await (await hosts.connect<Bank>(1)).commands.wipe();
  await hosts.type(1, "systemctl kill --signal=SIGKILL app");
  await client.commands.deposit("after the kill");

  const [list = "", save = ""] = block("--until 41")
    .replaceAll("/var/lib/app", "$(sed -n s/^DATA=//p env-1)")
    .split("\n");
  const index = Number(/^\s*(\d+) .*wipe/m.exec(await hosts.type(1, list))?.[1]);
  await hosts.type(1, save.replace("41", `${index - 1}`));
  const settings = "sed -i 's/^DATA=.*/&-restored/' /etc/app/env\necho RESTORE=before.backup >> /etc/app/env";
  for (const id of IDS) await hosts.type(id, `systemctl kill --signal=SIGKILL app\n${settings}`);
  await Promise.all(IDS.map((id) => hosts.restart(id)));
  expect(await client.queries.lines()).not.toContain("after the kill");

  // Member 1 lacks the commands that the others have acknowledged since it was killed.
  const later = `metalraft inspect $(sed -n 's/^DATA=\\(.*\\)-restored/\\1/p' env-3) --from ${index + 1} --json`;
  for (const { input, key, name, skipped } of JSON.parse(await reader.type(later)).commands)
    if (name === "deposit" && !skipped) await client.commands.deposit(input, { key });
  await traffic.finish(() => IDS.map(async (id) => (await hosts.connect<Bank>(id)).queries.lines()));
  expect(await client.queries.lines()).toContain("after the kill");
});
