/** The flash of boards, the directories of their Node members, and a firmware project stay usable. */

import { readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { loadMachine, startBoardMember, type TypedMachine } from "../../../host/index.js";
import { Board, boardIsBuilt } from "../../support/processes/board.js";
import { freePort } from "../../support/processes/ports.js";
import { Archive, IDS } from "./archive.js";

async function startMember(archive: Archive, file: string) {
  archive.rewindDate();
  const listen = `127.0.0.1:${await freePort()}`;
  const options = { id: 1, listen, members: { 1: listen }, data: archive.path("member"), electionTimeout: 300 };
  const member = await startBoardMember(await loadMachine<TypedMachine>(archive.path(file)), options);
  onTestFinished(() => member.stop());
  return member;
}

it("0.3.0: a Node member keeps its switch to a second file, and runs an overdue timer", async () => {
  const archive = new Archive("0.3.0");
  const report = archive.expected<{ openings: number }>("member");
  const { commands, queries } = await startMember(archive, "valve-2.wasm");
  await expect.poll(() => queries["report"]?.()).toEqual({ ...report, isOpen: false });
  expect(await commands["open"]?.({ seconds: 1 })).toBe(report.openings + 1);
});

it("0.4.0: a Node member that starts with the first file runs the last deployed one", async () => {
  const archive = new Archive("0.4.0");
  const { commands, queries } = await startMember(archive, "gate-1.wasm");
  const view = () => Promise.all([queries["edition"]?.(), queries["badge"]?.({ slot: 1 }), queries["passes"]?.()]);
  await expect.poll(view).toEqual(archive.expected("member"));
  expect(await commands["pass"]?.({ slot: 1 })).toBe(211);
});

it.skipIf(!boardIsBuilt).each([
  { name: "gate", part: "boards", ids: IDS, command: "pass 1", response: /^ok \d+ 211$/ },
  { name: "store", part: "store", ids: [1], command: "put new x", response: /^ok/ },
])("0.4.0: the flash of the $name keeps its state", async ({ command, ids, name, part, response }) => {
  // A board uses its slots only if it has a key.
  const archive = new Archive("0.4.0").write({ key: "5e".repeat(32) });
  const base = (await freePort(ids.length)) - 1;
  const common = {
    cluster: 1n,
    members: ids.map((id) => `${id}=127.0.0.1:${base + id}`).join(),
    flags: name === "gate" ? ["--machine", archive.path("gate-1.wasm"), "--datagram-key", archive.path("key")] : [],
  };
  const flashOf = (id: number) => archive.path(`boards/${name}-${id}.flash`);
  const boards = ids.map((id) => new Board({ ...common, id, port: base + id, flash: flashOf(id) }));
  await Promise.all(boards.map((board) => board.start()));
  for (const [line, value] of Object.entries(archive.expected<object>(part)))
    for (const board of boards) await expect.poll(() => board.ask(line)).toBe(value);
  expect(await boards[0]?.ask(command)).toMatch(response);
});

it("0.5.0: updating a project keeps its cluster's id, key and network", async () => {
  const archive = new Archive("0.5.0");
  expect(await archive.run("machine", "project", "lamp.ts", "lamp")).toMatchObject({ code: 0 });
  const files = ["cluster", "secrets"].map((name) => readFileSync(archive.path(`lamp/sdkconfig.${name}`), "utf8"));
  const settings = files.join("\n").match(/^CONFIG_METALRAFT_(CLUSTER_ID|WIFI_|DATAGRAM_KEY).*/gm);
  expect(settings).toEqual(archive.expected("lamp"));
});
