/** docs/guide/changing-machines.md with the auction example: three processes, and one release after the other under load. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { snippet } from "../e2e/guide/snippets.js";
import { ROOT } from "../support/processes/example.js";
import { eventually, runProcess } from "../support/processes/harness.js";
import { Auction, EXAMPLE } from "./auction.js";
import { run } from "./programs.js";

const block = (phrase: string) => snippet("changing-machines", phrase);
const argumentsOf = (phrase: string) =>
  (block(phrase).match(/(?:"[^"]*"|\S)+/g) ?? []).slice(2).map((word) => word.replaceAll('"', ""));

/** Every process opens lots all the time. Their titles show the code that has run. */
const LOAD = `void (async () => { for (;; await new Promise((done) => setTimeout(done, 50))) await replica.commands.open("load").catch(() => {}); })();
try {`;
const TRACE = `if (verb === "fail") console.log(await replica.commands.fail().catch((error) => error.stack.split("\\n")[1]));
    if (verb === "lots")`;

it("the guide prints the example", () => {
  const example = ["machine", "main"].map((name) => readFileSync(join(EXAMPLE, `${name}.ts`), "utf8")).join("");
  for (const line of (block("journal") + block("startReplica")).split("\n")) expect(example).toContain(line);
});

it("a bundle without its migrations fails its build and founds no cluster, so a corrected one can", async () => {
  const auction = await Auction.create();
  const options = { cwd: auction.directory };
  auction.edit("main.ts", "id, members, ", "");
  auction.compile();
  const withoutMigrations = argumentsOf("metalraft bundle").slice(0, -2);
  const stderr = expect.stringMatching(/add --include migrations.*initial\(\) fails.*--no-initial/s);
  expect(await runProcess(withoutMigrations, options)).toMatchObject({ code: 1, stderr });
  await runProcess([...withoutMigrations, "--no-initial"], options);
  auction.launch(1);
  expect(await auction.ended(1)).toMatchObject({ code: 1 });
  expect(auction.log(1)).toMatch(/initial\(\) of bundle \w+ fails: .*--include/);
  await runProcess(argumentsOf("metalraft bundle"), options);
  auction.launch(1);
  expect(await auction.type(1, "open lamp")).toBe("1");
});

it("releases need only a rolling restart, and all members keep the same rows", async () => {
  const auction = await Auction.create();
  const { directory } = auction;
  const writePackage = (label: string) =>
    writeFileSync(join(directory, "node_modules/labels/index.js"), `exports.label = "${label}";`);
  const build = async () => {
    const { code, stderr, stdout } = await runProcess(argumentsOf("metalraft bundle"), { cwd: directory });
    expect(code, stderr).toBe(0);
    auction.compile();
    return /bundle (\w+)/.exec(stdout)?.[1];
  };
  const logged = (pattern: string) =>
    eventually(pattern, () => auction.log(1, 2, 3).match(pattern) ?? undefined, { timeout: 90_000 });
  const titles: string[] = [];
  /** The last lot must have this title. */
  const expectTitle = async (title: string) => {
    titles.push(title);
    await auction.await(1, "lots", new RegExp(`"title":"${title}"[^{]*$`));
  };
  const release = async (signal: NodeJS.Signals, title: string) => {
    await build();
    await auction.roll(signal, 1, 2, 3);
    await expectTitle(title);
  };
  mkdirSync(join(directory, "node_modules/labels"));
  writeFileSync(join(directory, "node_modules/labels/package.json"), "{}");
  writePackage("a");
  auction.edit("main.ts", "try {", LOAD);
  auction.edit("main.ts", 'if (verb === "lots")', TRACE);
  auction.edit("machine.ts", /^/, 'import { sql } from "drizzle-orm"; import { label } from "labels"; ');
  auction.edit("machine.ts", "new Database(file)", 'new Database(file).function("mark", () => label + "1")');
  auction.edit("machine.ts", "{ title, ", "{ title: sql`mark()`, ");
  const addReserve = auction.removeReserve();
  await build();
  auction.launch(1, 2, 3);
  await expectTitle("a1");

  // An edit of an SQL function, and a new command. Then an upgraded package.
  const rollBack = auction.edit("machine.ts", '"1"', '"2"');
  auction.edit("machine.ts", "commands: {", 'commands: { fail() { throw new Error("no"); },');
  await release("SIGTERM", "a2");
  const line = readFileSync(join(directory, "machine.ts"), "utf8").split("fail()")[0]?.split("\n").length;
  expect(await auction.type(2, "fail")).toContain(`machine.ts:${line}:`);
  writePackage("b");
  await release("SIGKILL", "b2");

  // A roll-out is abandoned halfway, and overtaken by a rollback of the edit.
  writePackage("abandoned");
  await build();
  await auction.roll("SIGKILL", 1, 2);
  writePackage("b");
  rollBack();
  await release("SIGTERM", "b1");

  // A column without a version is refused. With its migration, it goes through.
  addReserve();
  const followJournal = auction.edit("machine.ts", "journal.entries.length", "1");
  const refused = await build();
  await auction.roll("SIGTERM", 3);
  await logged(`bundle ${refused} of member 3 is not activated, because .*the column lots.reserve`);
  followJournal();
  writePackage("c");
  await build();
  expect(await auction.end(3, "SIGTERM")).toMatchObject({ code: 0 });
  for (const code of ["dist/machine", "machine.mjs"]) {
    const inspected = await runProcess(["inspect", "data/auction-3", "--machine", code], { cwd: directory });
    expect(inspected).toMatchObject({ code: 0, stdout: expect.stringContaining("from version 1 to 2 succeeds") });
  }

  // From here on, the server is itself bundled.
  auction.edit(
    "main.ts",
    /members = .*/,
    `members = ${/members = (.*)/.exec(readFileSync(join(directory, "main.mjs"), "utf8"))?.[1]}`,
  );
  writeFileSync(join(directory, "node_modules/labels/log.js"), 'require("node:os");');
  auction.edit("main.ts", /^/, 'import "labels/log.js";');
  await run(directory, join(ROOT, "node_modules/.bin/esbuild"), argumentsOf("npx esbuild"));
  writeFileSync(join(directory, "main.mjs"), 'import "./dist/server.mjs";');
  await auction.roll("SIGKILL", 3, 2, 1);
  await expectTitle("c1");

  const lots: { title: string; reserve: number }[][] = [];
  for (const id of [1, 2, 3]) lots.push(JSON.parse(await auction.type(id, "lots")));
  const [first = []] = lots;
  for (const each of lots) expect(each.slice(0, first.length)).toEqual(first);
  expect(first.map(({ title }) => title).filter((title, at, all) => title !== all[at - 1])).toEqual(titles);
  expect(first.every(({ reserve, title }) => reserve === (title === "c1" ? 10 : 0))).toBe(true);
  expect(auction.log(1, 2, 3)).not.toMatch(/differ|corrupt|digest-|state-needed|migration-failed/);
});
