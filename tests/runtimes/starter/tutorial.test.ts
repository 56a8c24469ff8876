/** docs/guide/tutorial.md as printed, from the packed package to the page in Chromium. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { pack } from "../../../host/tools/testing/package-smoke.mjs";
import { RUNTIMES } from "../../../host/tools/testing/runtimes.mjs";
import { commands, shapeOf, snippet } from "../../e2e/guide/snippets.js";
import { INCLUDES_ALL_TIER } from "../../support/extent.js";
import { ROOT } from "../../support/processes/example.js";
import { freePort } from "../../support/processes/ports.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const MARKUP = "<b>Zoë</b> & 'Bob'";
const NODES = [
  { name: "Node 24", node: RUNTIMES["Node 24"] },
  { name: "Node 22", node: RUNTIMES["Node 22"] },
  { name: "this Node", node: process.execPath },
].slice(0, INCLUDES_ALL_TIER ? undefined : 1);

/** Applies the tutorial's diff that has this phrase. */
const edit = (terminal: Terminal, phrase: string) => terminal.edit(snippet("tutorial", phrase));

function expectAsPrinted(line: string, output: string): void {
  const { shown } = commands("tutorial", `$ ${line}`).find((each) => each.line === line) ?? expect.unreachable(line);
  for (const text of shown) expect(shapeOf(output)).toContain(shapeOf(text));
}

it.each(NODES)("$name: a command, a migration, a bug, a failover and a release", async ({ node }) => {
  const port = await freePort(24);
  const terminal = new Terminal(node, { PORT: `${port}` });
  const [init = ""] = /npx \S+ init my-app/.exec(readFileSync(join(ROOT, "docs/guide/tutorial.md"), "utf8")) ?? [];
  await pack(terminal.directory);
  expect(await terminal.run(init)).toContain("cd my-app\n  npm install\n  npm run dev");
  terminal.cd("my-app");
  await terminal.install("npm install");
  const dev = terminal.start("npm run dev");
  await dev.prints(/serves/);
  expectAsPrinted("npm run dev", dev.output());

  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(TIMEOUT);
  const sees = (text: string) => page.getByText(text, { exact: true }).waitFor();
  const book = async (name: string, result = `${name}, party of 2`) => {
    await page.getByLabel("Name").fill(name);
    await page.getByRole("button", { name: "Book" }).click();
    await sees(result);
    await page.getByRole("button", { name: "Book", disabled: false }).waitFor();
  };
  await page.goto(`http://127.0.0.1:${port}/`);
  await book(" ", "Enter a name");
  await book(MARKUP);
  await dev.prints(/has booked for 2/);

  edit(terminal, "addSeat");
  await dev.prints(/serves.*serves/s);
  await page.reload();
  await page.getByRole("button", { name: "Add a seat" }).click();
  await sees(`${MARKUP}, party of 3`);
  edit(terminal, "TABLE cancelled");
  await dev.prints(/serves version 2/);
  await page.getByRole("button", { name: "Cancel" }).click();
  await sees("Free seats: 20");
  await dev.pressCtrlC();

  expectAsPrinted("npm test", await terminal.run("npm test", 1));
  edit(terminal, "have been taken");
  await terminal.run(`echo 'import { test } from "node:test"; test("another file", () => {});' > page/more.test.ts`);
  expect(await terminal.run("npm test")).toContain("pass 4");

  const cluster = terminal.start("npm run cluster");
  await cluster.prints(/type here/);
  expectAsPrinted("npm run cluster", cluster.output());
  expect(await terminal.run(/npx metalraft status[^"]*/.exec(cluster.output())?.[0] ?? "")).toContain("LEADER");
  await page.reload();
  await book("Ada");
  cluster.type("kill");
  await cluster.prints(/has died/);
  await book("Bob");
  await cluster.prints(/has died.*serves/s);
  edit(terminal, "CREATE INDEX");
  cluster.type("deploy");
  await cluster.prints(/restarting member 1/);
  await book("Cleo");
  await cluster.prints(/serves version 3.*bundle \w+ is active/s);
  await book("Dan");
  await sees("Free seats: 12");
  await cluster.pressCtrlC();
  expect(cluster.output()).not.toMatch(/warning/i);

  const own = `127.0.0.1:${port + 21}`;
  const members = `1=${own},2=127.0.0.1:${port + 22},3=127.0.0.1:${port + 23}`;
  const refusal = await terminal.run(`DATA=data/dev ID=1 MEMBERS=${members} npm start`, 1);
  expect(refusal).toMatch(new RegExp(`ADDRESS=${own} .* JOIN=${own} `));
  expect(refusal).not.toContain("    at ");
});
