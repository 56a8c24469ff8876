/** The page of a failing run of a user's machine. */

import { expect, test } from "vitest";
import type { FailureFile } from "../../../../sim/simulate/failure-file.js";
import { useExplorer } from "./browser.js";

const explorer = useExplorer();

const FAILURE: FailureFile = {
  machine: "queue",
  seed: 1,
  text: 'command "claim" leaves different states.',
  states: ["{\n  id: 0\n}", "{\n  id: 0,\n  token: 1\n}", "{\n  id: 0,\n  token: <b>2</b>\n}"],
  steps: [
    { at: 1, kind: "state", member: 1, text: "has version 1", position: 0, state: 0 },
    { at: 2, kind: "call", member: 1, text: "claim()" },
    { at: 3, kind: "state", member: 1, text: "applies claim", position: 1, state: 1 },
    { at: 4, kind: "state", member: 2, text: "applies claim", position: 1, state: 2 },
  ],
};

test("it shows each member's state at a step, and marks the lines that differ", async () => {
  const page = await explorer().open("#tour=1");
  await page.route("**/failure.json", (route) => route.fulfill({ json: FAILURE }));
  await page.goto(`${explorer().url}#failure=failure.json`);
  await page.reload();
  await page.getByText('queue: command "claim" leaves different states.').waitFor();
  expect(await page.locator("mark").allTextContents()).toEqual(["  token: 1\n", "  token: <b>2</b>\n"]);
  await page.getByRole("button", { name: "Member 1: applies claim" }).click();
  await expect.poll(() => page.locator("pre b").allTextContents()).toEqual(["  token: 1\n"]);
  await page.getByRole("button", { name: "Member 1: claim()" }).click();
  await expect.poll(() => page.locator("pre").allTextContents()).toEqual(["{\n  id: 0\n}\n"]);
  await page.context().close();
});
