/** Rewinding, branching, and explanations. */

import { expect, test } from "vitest";
import { elect, pause, useExplorer } from "./browser.js";

const explorer = useExplorer();

test("the past is a touch away; what is done there begins a branch, and the first difference is marked", async () => {
  const page = await explorer().open();
  const leader = await elect(page);
  await pause(page);
  const slider = page.getByRole("slider", { name: "Moment of the run" });
  const end = await slider.getAttribute("aria-valuenow");
  await page.keyboard.press("Home");
  await expect.poll(() => slider.getAttribute("aria-valuenow")).toBe("0");
  await page.keyboard.press("End");
  await expect.poll(() => slider.getAttribute("aria-valuenow")).toBe(end);
  // Faster than the page can show where it is.
  const keys = JSON.stringify(["ArrowLeft", `${leader}`, "c"]);
  await page.evaluate(`for (const key of ${keys}) dispatchEvent(new KeyboardEvent("keydown", { key }))`);
  await page.getByRole("button", { name: `Node ${leader}: down` }).waitFor();
  const branches = page.getByRole("navigation", { name: "Branches" });
  await branches.getByRole("button", { name: "Compare with Beginning" }).click();
  await branches.getByText(`Node ${leader} crashes`).waitFor();
  await page.locator(".differs").first().waitFor();
  await page.context().close();
});

test("the tab key comes past all that happened, to the controls of time", async () => {
  const page = await explorer().open("#seed=7&nodes=3&steps=500");
  await page.getByRole("region", { name: "What happened" }).getByRole("button").first().waitFor();
  const play = page.getByRole("button", { name: "Play" });
  await page.getByLabel("Command").focus();
  for (let i = 0; i < 30 && !(await play.evaluate((button) => button.matches(":focus"))); i++)
    await page.keyboard.press("Tab");
  expect(await play.evaluate((button) => button.matches(":focus"))).toBe(true);
  await page.context().close();
});

test("why a node leads is told as a chain, each link a moment to go to", async () => {
  const page = await explorer().open();
  const leader = await elect(page);
  await page.getByRole("button", { name: `Node ${leader}: leader` }).click();
  await page.getByRole("button", { name: "Why this role?" }).click();
  const why = page.getByRole("region", { name: "Why?" });
  await why.getByText("of 5 votes, a majority: it leads.").waitFor();
  await why.getByRole("button", { name: "lost patience" }).click();
  await page.getByRole("button", { name: `Node ${leader}: pre-candidate` }).waitFor();
  await page.context().close();
});

test("why an entry is committed is told of any entry, by keys alone", async () => {
  const page = await explorer().open("#nodes=3");
  await elect(page);
  await pause(page);
  await page.keyboard.press("e");
  const entry = page.getByRole("region", { name: "Entry" });
  await entry.getByText("With it a leader begins its term.").waitFor();
  await entry.getByRole("button", { name: "Why this commit?" }).press("Enter");
  await page.getByRole("region", { name: "Why?" }).getByText("so it is committed").waitFor();
  await page.context().close();
});

test("a rule that is broken stops the picture, and is explained in a sentence", async () => {
  const page = await explorer().open("#nodes=1");
  await elect(page);
  await pause(page);
  await page.keyboard.press("1");
  await page.getByRole("button", { name: "Write here" }).click();
  await page.getByRole("button", { name: "Let its disk lie" }).click();
  await page.getByRole("alert", { name: "A rule is broken" }).getByText(/disk/).first().waitFor();
  await page.getByRole("button", { name: "Play" }).click();
  await page.getByText("nothing can follow").waitFor();
  await page.context().close();
});
