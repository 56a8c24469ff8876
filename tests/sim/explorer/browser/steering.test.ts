/** A person's actions on the cluster in the picture. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { elect, pause, useExplorer } from "./browser.js";

const explorer = useExplorer();
const HOSTILE = "<b>x</b>=5";

function node(page: Page, id: number, state = "") {
  return page.getByRole("button", { name: new RegExp(`^Node ${id}: ${state}`) });
}

function act(page: Page, name: string) {
  return page.getByRole("button", { name, exact: true }).click();
}

test("the page runs the core that it names, from a subfolder", async () => {
  const page = await explorer().open();
  const bytes = readFileSync(fileURLToPath(new URL("../../../../build/metalraft.wasm", import.meta.url)));
  await page.getByText(createHash("sha256").update(bytes).digest("hex")).waitFor();
  await page.context().close();
});

test("a write goes into all logs, and is committed; it stays text", async () => {
  const page = await explorer().open();
  await elect(page);
  await page.getByLabel("Command").fill(HOSTILE);
  await act(page, "Write");
  const committed = page.locator(".entry.committed", { hasText: HOSTILE });
  await expect.poll(() => committed.count()).toBe(5);
  await page.context().close();
});

test("nodes crash, restart, pause, are cut off, lose their disk, and hand over", async () => {
  const page = await explorer().open();
  const leader = await elect(page);
  const follower = (leader % 5) + 1;
  const last = (follower % 5) + 1;
  await node(page, follower).click();
  await act(page, "Crash");
  await node(page, follower, "down").waitFor();
  await act(page, "Restart");
  await node(page, follower, "follower").waitFor();
  await act(page, "Stop");
  await page.getByText(`Node ${follower} is stopped`).first().waitFor();
  await act(page, "Restart");
  await node(page, follower, "follower").waitFor();
  await page.getByLabel(`Node ${follower}`, { exact: true }).getByRole("button", { name: "Pause" }).click();
  await node(page, follower, "paused").waitFor();
  await act(page, "Wake up");
  await act(page, "Cut off");
  await expect.poll(() => page.locator(".link .break").count()).toBe(4);
  await act(page, "Connect");
  await expect.poll(() => page.locator(".link .break").count()).toBe(0);
  await act(page, `Cut the link to node ${last}`);
  await expect.poll(() => page.locator(".link .break").count()).toBe(1);
  await act(page, `Cut the link to node ${last}`);
  await expect.poll(() => page.locator(".link .break").count()).toBe(0);
  await act(page, "Lose its disk");
  await node(page, follower, "lost").waitFor();
  await node(page, leader).click();
  await page
    .getByRole("group", { name: "Hand over" })
    .getByRole("button", { name: `${last}`, exact: true })
    .click();
  await node(page, last, "leader").waitFor();
  await page.context().close();
});

test("all faults end at once, and the cluster has to recover", async () => {
  const page = await explorer().open("#nodes=3");
  const leader = await elect(page);
  for (const id of [1, 2, 3].filter((one) => one !== leader)) {
    await node(page, id).click();
    await act(page, "Crash");
  }
  await page.keyboard.press("Escape");
  // Slow enough to see it among the latest steps.
  await page.getByLabel("Speed").selectOption("1");
  await act(page, "Let it recover");
  await page.getByText("the cluster has recovered").first().waitFor();
  await expect.poll(() => page.getByRole("button", { name: /^Node \d: follower/ }).count()).toBe(2);
  await page.context().close();
});

test("a timer fires when somebody says so, and a snapshot replaces entries", async () => {
  const page = await explorer().open("#nodes=3");
  const leader = await elect(page);
  await pause(page);
  const follower = (leader % 3) + 1;
  await node(page, follower).click();
  await act(page, "Fire its timer");
  await node(page, follower, "pre-candidate").waitFor();
  await node(page, leader).click();
  await act(page, "Snapshot");
  await act(page, "Play");
  await page.locator(".entry.in-snapshot").first().waitFor();
  await page.context().close();
});

test("a single message is held up, and let go", async () => {
  const page = await explorer().open();
  await elect(page);
  await pause(page);
  await act(page, "Write");
  await expect
    .poll(async () => {
      await page.getByRole("button", { name: "One step ahead" }).click();
      return page.locator(".message.entries:not(.waits-for-the-disk)").count();
    })
    .toBeGreaterThan(0);
  // By keys: the first message that can be held up.
  await expect
    .poll(async () => {
      await page.keyboard.press("m");
      // What the key chose is shown with the next frame.
      await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
      return page.getByRole("button", { name: "Hold it up" }).count();
    })
    .toBe(1);
  await act(page, "Hold it up");
  await page.locator(".message.held-up").waitFor();
  await act(page, "Let it go on");
  await expect.poll(() => page.locator(".message.held-up").count()).toBe(0);
  await page.context().close();
});

test("members are replaced, two at once", async () => {
  const page = await explorer().open("#nodes=3");
  const leader = await elect(page);
  const members = page.getByRole("group", { name: "Members" });
  for (const id of [1, 2, 3].filter((one) => one !== leader)) await members.getByText(`${id}`, { exact: true }).click();
  for (const id of [4, 5]) await members.getByText(`${id}`, { exact: true }).click();
  await act(page, "Change");
  await node(page, 4, "follower").waitFor();
  await expect.poll(() => page.getByRole("button", { name: /^Node \d: removed/ }).count()).toBe(2);
  await page.context().close();
});
