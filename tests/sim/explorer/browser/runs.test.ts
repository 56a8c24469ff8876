/** Runs that come from elsewhere: trace files, links, and the simulator's command. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { CliProcess, eventually, jsonOf, runCli, temporaryDirectory } from "../../../support/processes/harness.js";
import { brokenTrace } from "../../trace/broken-trace.js";
import { elect, pause, useExplorer } from "./browser.js";

const explorer = useExplorer();
const RUN = ["sim", "--seed", "7", "--nodes", "3", "--steps", "1500"];

test("a trace that is opened ends with the digest that the command printed", async () => {
  const file = join(temporaryDirectory(), "run.trace");
  const args = [...RUN, "--record", file, "--json"];
  const { digest } = jsonOf<{ digest: string }>(args, await runCli(args));
  const page = await explorer().open();
  await page.getByRole("button", { name: "Runs" }).click();
  await page.getByLabel("Trace file").setInputFiles(file);
  await page.getByText(`digest ${digest}`).waitFor();
  await page.context().close();
});

test("a trace may be dropped; a file that is none changes nothing", async () => {
  const file = join(temporaryDirectory(), "run.trace");
  const args = [...RUN, "--record", file, "--json"];
  const { digest } = jsonOf<{ digest: string }>(args, await runCli(args));
  const page = await explorer().open("#nodes=3");
  const leader = await elect(page);
  await drop(page, "holiday.jpg", "no trace at all");
  await page.getByRole("alert").getByText("holiday.jpg").waitFor();
  await page.getByRole("button", { name: `Node ${leader}: leader` }).waitFor();
  await drop(page, "run.trace", readFileSync(file, "utf8"));
  await page.getByText(`digest ${digest}`).waitFor();
  expect(await page.getByRole("alert").count()).toBe(0);
  await page.context().close();
});

/** Drops a file onto the page. */
async function drop(page: Page, name: string, text: string): Promise<void> {
  const dropped = `const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([${JSON.stringify(text)}], ${JSON.stringify(name)}));
    document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));`;
  await page.evaluate(dropped);
}

test("another run begins with what is its own: nothing is left of the one before", async () => {
  const page = await explorer().open();
  await elect(page);
  for (const text of ["x=1", "x=2"]) {
    await page.getByLabel("Command").fill(text);
    await page.getByRole("button", { name: "Write", exact: true }).click();
    await page.locator(".entry.committed", { hasText: text }).first().waitFor();
  }
  await page.getByRole("link", { name: "Tour" }).click();
  await page.getByText("1 of 10", { exact: true }).waitFor();
  await expect.poll(() => page.locator(".lanes li").count()).toBe(1);
  await page.getByLabel("Speed").selectOption("2");
  await page.getByRole("button", { name: "Write", exact: true }).click();
  await page.getByRole("region", { name: "Tour" }).getByRole("status").waitFor();
  await page.context().close();
});

test("the user's run outlasts the tour, and the address never names an earlier run", async () => {
  const page = await explorer().open();
  const mine = page.locator(".entry.committed", { hasText: "mine=1" }).first();
  const follow = (name: string) => page.getByRole("link", { name }).click();
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const beginTour = async () => {
    await follow("Tour");
    await page.getByText("1 of 10", { exact: true }).waitFor();
    await expect.poll(() => page.locator(".lanes li").count()).toBe(1);
  };
  await elect(page);
  await page.getByLabel("Command").fill("mine=1");
  await click("Write");
  await mine.waitFor();
  for (const leave of [() => page.goBack(), () => follow("Simulator"), () => click("Leave the tour")]) {
    await beginTour();
    await leave();
    await mine.waitFor();
  }

  await click("Runs");
  await click("Make a link");
  const link = await page.getByLabel("Link").inputValue();
  await page.keyboard.press("Escape");
  for (const isFromTour of [false, true]) {
    await page.goto(link);
    await mine.waitFor();
    if (isFromTour) await beginTour();
    await click("Runs");
    await click("3 nodes");
    await expect.poll(() => new URL(page.url()).hash).toBe("#simulator");
    await expect.poll(() => page.locator(".lanes li").count()).toBe(3);
    expect(await page.getByRole("region", { name: "Tour" }).count()).toBe(0);
    expect(await page.getByRole("link", { name: "Simulator" }).getAttribute("href")).toBe("#simulator");
  }
  await page.context().close();
});

test("--explore shows the run in a page of its own, until it is stopped", async () => {
  const command = new CliProcess([...RUN, "--explore"]);
  const url = await eventually("the address", () => /see it at (\S+)/.exec(command.stderr)?.[1]);
  const page = await explorer().visit(url);
  const digest = /digest (\w+)/.exec(command.stdout)?.[1];
  await page.getByText(`digest ${digest}`).waitFor();
  await page.context().close();
  command.kill("SIGINT");
  expect(await command.ended).toEqual({ code: 0, signal: null });
});

test("a run that breaks a rule opens at the fault, and the command's last line says how", async () => {
  const file = join(temporaryDirectory(), "broken.trace");
  writeFileSync(file, brokenTrace());
  const args = ["sim", "--trace", file];
  const { code, stderr } = await runCli(args);
  expect([code, stderr.trimEnd().split("\n").at(-1)]).toEqual([
    1,
    `metalraft: to see it in a browser: metalraft ${args.join(" ")} --explore`,
  ]);
  const command = new CliProcess([...args, "--explore"]);
  const url = await eventually("the address", () => /see it at (\S+)/.exec(command.stderr)?.[1]);
  const page = await explorer().visit(url);
  await page.getByRole("alert", { name: "A rule is broken" }).getByText("Broken: commit quorum").waitFor();
  await page.context().close();
});

test("a link replays a scenario", async () => {
  const page = await explorer().open();
  await elect(page);
  await pause(page);
  await page.getByLabel("Command").fill("grüße=1");
  await page.getByRole("button", { name: "Write", exact: true }).click();
  await page.getByRole("button", { name: "Runs" }).click();
  await page.getByRole("button", { name: "Make a link" }).click();
  const link = await page.getByLabel("Link").inputValue();
  const again = await explorer().visit(link);
  await again.locator(".entry", { hasText: "grüße=1" }).first().waitFor();
  expect(await again.locator(".notice").count()).toBe(0);
  await page.context().close();
  await again.context().close();
});

test("the dialog shows no link of an earlier run, or of an earlier moment", async () => {
  const page = await explorer().open("#nodes=3");
  const link = page.getByLabel("Link");
  const makeLink = async () => {
    await page.getByRole("button", { name: "Make a link" }).click();
    await link.waitFor();
  };
  await elect(page);
  await page.getByRole("button", { name: "Runs" }).click();
  for (const name of ["Close", "1 node"]) {
    await makeLink();
    await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
    await page.getByRole("button", { name: "Runs" }).click();
    await link.waitFor({ state: "detached" });
  }
  await makeLink();
  await page.evaluate('location.hash = "#nodes=5"');
  await link.waitFor({ state: "detached" });
  await page.context().close();
});

test("a link of the guide to Raft opens its situation, which waits after each step", async () => {
  const page = await explorer().open("#situation=reads");
  const card = page.getByRole("region", { name: "Situation" });
  await card.getByRole("heading", { name: "A replaced leader must not answer reads" }).waitFor();
  await page.getByRole("button", { name: "Node 1: leader" }).waitFor();
  await page.getByLabel("Speed").selectOption("20");
  const play = page.getByRole("button", { name: "Play", exact: true });
  await play.click();
  await card.getByText("Node 1 still believes that it leads").waitFor();
  await play.waitFor();
  await card.getByRole("button", { name: "Next" }).click();
  await card.getByText("3 of 3").waitFor();
  await page.getByRole("region", { name: "What happened" }).getByText("refuses the read").waitFor();
  await page.context().close();
});
