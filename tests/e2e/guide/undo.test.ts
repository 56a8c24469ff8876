/** "Undo a command" and "Restore a backup" of operating-replicas.md, with three processes. */

import { expect, test } from "vitest";
import { BUNDLE, block, Hosts, IDS } from "./hosts.js";
import { Reader } from "./reader.js";

type Bank = {
  commands: Record<"deposit" | "wipe", (state: unknown) => number>;
  queries: { balance(state: unknown): number };
};

const MACHINE = `
  import { defineMachine } from "metalraft";
  export const bank = defineMachine({
    name: "bank",
    initial: () => ({ balance: 0 }),
    commands: { deposit: (state) => ++state.balance, wipe: (state) => (state.balance = 0) },
    queries: { balance: (state) => state.balance },
  });`;

test("operating-replicas.md: a command is undone from a member that was killed under load", async () => {
  const reader = new Reader();
  const hosts = new Hosts(reader);
  reader.write("machine.mjs", MACHINE);
  await reader.type(BUNDLE);
  await hosts.install();
  const client = await hosts.connect<Bank>(...IDS);
  const deposit = () => Promise.all(IDS.map(() => client.commands.deposit()));
  await deposit();
  await (await hosts.connect<Bank>(1)).commands.wipe();
  await Promise.all([deposit(), hosts.type(1, "systemctl kill --signal=SIGKILL app")]);

  const [list = "", save = ""] = block("--until 41")
    .replaceAll("/var/lib/app", "$(sed -n s/^DATA=//p env-1)")
    .split("\n");
  const index = Number(/^\s*(\d+) .*wipe/m.exec(await hosts.type(1, list))?.[1]);
  await hosts.type(1, save.replace("41", `${index - 1}`));
  const settings = "sed -i 's/^DATA=.*/&-restored/' /etc/app/env\necho RESTORE=before.backup >> /etc/app/env";
  for (const id of IDS) await hosts.type(id, `systemctl kill --signal=SIGKILL app\n${settings}`);
  await Promise.all(IDS.map((id) => hosts.restart(id)));
  for (const id of IDS) expect(await (await hosts.connect<Bank>(id)).queries.balance()).toBe(3);
});
