/** The guide's path from a source to three ESP32s, a phone and further versions. Each device is a network namespace. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { buildOnFakes, FakeBoard } from "../../firmware/esp-idf/fake-board.js";
import { ROOT } from "../../support/processes/example.js";
import { eventually } from "../../support/processes/harness.js";
import { type LanHost, openLan } from "../../support/processes/lan.js";
import { Reader } from "./reader.js";
import { commands, shapeOf, snippet } from "./snippets.js";

const WIFI = ' Caf\u00e9 "Zo\u00eb\'s" $& \\ ';
const PASSWORD = 'p\u00e4ss "word" #1\\';

const lineWith = (phrase: string) => commands("firmware", phrase).find(({ line }) => line.includes(phrase))?.line ?? "";

/** Types a line into a terminal on a host. */
function openTerminal(reader: Reader, { enter: [program, ...enter] }: LanHost, directory: string, line: string) {
  const env = { PATH: `${join(reader.directory, "bin")}${delimiter}${process.env["PATH"]}`, SHELL: "/bin/sh" };
  const script = ["script", "--quiet", "--return", "--command", `exec ${line.replace(/^npx /, "")}`, "/dev/null"];
  const child = spawn(program, [...enter, ...script], { cwd: join(reader.directory, directory), env });
  const closed = once(child, "close");
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text.replaceAll("\r", "");
  });
  onTestFinished(async ({ task }) => {
    child.kill("SIGKILL");
    await closed;
    if (task.result?.state === "fail") process.stderr.write(`--- ${line}\n${output}\n`);
  });
  return {
    shows: (pattern: RegExp) => eventually(`${pattern} from ${line}`, () => pattern.exec(output)?.[0]),
    press: (keys: string) => child.stdin.write(keys),
    /** @returns the output */
    async ends(status = 0) {
      expect((await closed)[0], output).toBe(status);
      return output;
    },
  };
}

/** Stands in for `idf.py build`: it takes the presets from the files that the project's CMakeLists.txt names. */
function buildImage(project: string): string {
  const read = (file: string) => readFileSync(join(project, file), "utf8");
  const files = /SDKCONFIG_DEFAULTS (.*)\)/.exec(read("CMakeLists.txt"))?.[1]?.split(" ") ?? [];
  // A PC's pointers need a larger pool. ../boards/wamr-door.test.ts runs the project's own size.
  const presets = files.flatMap((file) => [
    ...read(file).matchAll(/^CONFIG_(METALRAFT_(?!POOL)\w+|WAMR_INTERP_CLASSIC)=(.*)/gm),
  ]);
  const chosen = Object.fromEntries(presets.map((match) => match.slice(1)));
  if (chosen.WAMR_INTERP_CLASSIC === "y") chosen.WAMR_INTERP_FAST = "n";
  buildOnFakes(join(project, "build"), chosen, "example", join(project, "components/metalraft"));
  return join(project, "build/example");
}

/** Types the lines of a block on a board's console, and expects the responses that the guide shows. */
async function typeBlock(board: FakeBoard, phrase: string): Promise<void> {
  for (const [, line = "", shown = ""] of snippet("firmware", phrase).matchAll(/^metalraft>(.*)\n(.*)/gm))
    expect(shapeOf(await board.type(line)), line).toBe(shapeOf(shown));
}

test("three ESP32s form a cluster, and each edit is one command", { timeout: 600_000 }, async ({ skip }) => {
  const lan = await openLan(skip);
  const reader = new Reader({ assemblyscript: join(ROOT, "node_modules/assemblyscript") });
  const at = (path: string) => join(reader.directory, path);
  const hosts = [await lan.addHost(), await lan.addHost(), await lan.addHost()];
  const [laptop, phone] = [await lan.addHost(), await lan.addHost()];
  const inProject = (phrase: string) => openTerminal(reader, laptop, "door", lineWith(phrase));

  await reader.type(lineWith("cp node_modules"));
  const creating = openTerminal(reader, laptop, ".", lineWith("project door.ts"));
  await creating.shows(/Wi-Fi network/);
  creating.press(`${WIFI}\r`);
  await creating.shows(/Wi-Fi password/);
  creating.press(`${PASSWORD}\r`);
  expect(await creating.ends()).toContain(snippet("firmware", "project door.ts").split("password:\n")[1]);
  const tooEarly = inProject("machine serve");
  const image = buildImage(at("door"));
  expect(readFileSync(image).includes(`${PASSWORD}\0`)).toBe(true);
  expect(await tooEarly.ends(1)).toMatch(/found no board.*same network.*--join/);

  const boards: FakeBoard[] = [];
  for (const host of hosts) {
    const board = new FakeBoard({ FAKE_FLASH: at(`${host.ip}.flash`) }, image, host);
    expect(await board.type("!wifi")).toContain(`config:${WIFI}:`);
    await typeBlock(board, boards.length === 0 ? "metalraft>create" : "metalraft>join");
    await board.type("!fragment");
    boards.push(board);
    await board.until("members", new RegExp(`^(\\d+ voter \\S+ ?){${boards.length}}$`));
  }
  const [first, second] = boards as [FakeBoard, FakeBoard];
  await typeBlock(second, "metalraft>enrol");
  await typeBlock(first, "metalraft>output");
  await first.until("pins", /released/);
  await first.type("!drive 9 0");
  await second.until("count", /^value 2$/);
  await first.until("!pin 4", /^1 /);
  await first.until("!pin 4", /^0 /);
  await typeBlock(first, "metalraft>input 5");
  await second.until("ajar", /^value true$/);
  for (const board of boards) expect(board.log).not.toContain("E metalraft");
  expect(first.log).toContain("classic interpreter");

  expect(await inProject("machine deploy").ends(1)).toContain("keep metalraft machine serve");
  const serving = inProject("machine serve");
  const [, id, , url = ""] = (await serving.shows(/member \d+ serves \S+ until/)).split(" ");
  const [page, token] = url.split("#token=");
  expect(page).toBe(`http://${laptop.ip}:8201/`);
  const browse = (path: string, secret = token, from = phone, base = page) =>
    openTerminal(reader, from, ".", `curl -sS -H "Authorization: Bearer ${secret}" ${base}${path}`).ends();
  expect(await browse("v1/overview", "wrong")).toContain("calls need the token");
  expect(await browse("v1/machine")).toContain("administration needs");

  const counter = (name: string) => `/** @query */\nexport function ${name}(): u32 { return swipeCount; }\n`;
  const edits = { display: snippet("firmware", "let celsius"), visits: counter("visits"), uses: counter("uses") };
  for (const [index, [query, text]] of Object.entries(edits).entries()) {
    appendFileSync(at("door.ts"), text);
    const output = await inProject("machine deploy").ends();
    expect(output).toContain(`the cluster runs version ${index + 2}`);
    expect(output).not.toMatch(/warning|%/);
    for (const board of boards) expect(await board.until(query, /^value/)).toMatch(/\b2\b/);
  }
  expect(await browse("v1/overview")).toContain("20.0 C, 2 swipes");

  // The next image has the deployed version, and the computer returns although it was removed meanwhile.
  serving.press("\u0003");
  await serving.ends();
  await eventually("the removal", async () => {
    for (const board of boards) await board.type(`remove ${id}`);
    return !(await second.type("members")).includes("learner") || undefined;
  });
  await inProject("project ../door.ts").ends();
  expect(readFileSync(at("door/components/metalraft/modules/machine/door.wasm"))).toEqual(
    readFileSync(at("door/running.wasm")),
  );
  const servingAgain = openTerminal(reader, laptop, "door", "metalraft machine serve");
  await servingAgain.shows(/removed from its cluster, and joins again.*leads/s);
  await servingAgain.shows(/serves http:\/\/127\.0\.0\.1:8201.*restart this with --insecure/s);
  await first.powerOff();
  await second.until("measured 21.5", /^ok/);
  const onLaptop = () => browse("v1/overview", token, laptop, "http://127.0.0.1:8201/");
  await eventually("the value", async () => (await onLaptop()).includes("21.5 C, 2 swipes") || undefined);
  // A program outlives a terminal that is killed, and would still write while its directory is removed.
  servingAgain.press("\u0003");
  await servingAgain.ends();
});
