/** The tour: each of its scenes is finished by doing what it asks for. */

import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { useExplorer } from "./browser.js";

const explorer = useExplorer();

/** A page as somebody uses it who takes the tour. */
class Visitor {
  constructor(readonly page: Page) {}

  async press(name: string): Promise<void> {
    await this.page.getByRole("button", { name, exact: true }).first().click();
  }

  /** Selects a node, unless it is selected, and does something to it. */
  async to(id: number, what: string): Promise<void> {
    const node = this.page.getByRole("button", { name: new RegExp(`^Node ${id}:`) });
    if ((await node.getAttribute("aria-pressed")) !== "true") await node.click();
    await this.press(what);
  }

  async write(): Promise<void> {
    await this.page.keyboard.press("Escape");
    await this.press("Write");
  }

  async leader(): Promise<number> {
    const leader = this.page.getByRole("button", { name: /^Node \d: leader/ }).first();
    await leader.waitFor();
    return Number(/\d/.exec((await leader.getAttribute("aria-label")) ?? "")?.[0]);
  }

  /** Until so many tasks are done. */
  async done(tasks: number): Promise<void> {
    await expect.poll(() => this.page.locator(".tasks .done").count()).toBeGreaterThanOrEqual(tasks);
  }
}

const SCENES: readonly ((visitor: Visitor) => Promise<void>)[] = [
  (visitor) => visitor.write(),
  (visitor) => visitor.to(2, "Fire its timer"),
  (visitor) => visitor.write(),
  async (visitor) => {
    const follower = ((await visitor.leader()) % 3) + 1;
    await visitor.to(follower, "Crash");
    await visitor.done(1);
    await visitor.write();
    await visitor.done(2);
    await visitor.to(follower, "Restart");
  },
  async (visitor) => visitor.to(await visitor.leader(), "Crash"),
  async (visitor) => {
    const leader = await visitor.leader();
    const followers = [1, 2, 3].filter((id) => id !== leader);
    for (const id of followers) await visitor.to(id, "Crash");
    await visitor.done(2);
    await visitor.to(followers[0] ?? 0, "Restart");
  },
  async (visitor) => {
    const leader = await visitor.leader();
    await visitor.to(leader, "Cut off");
    await visitor.to(leader, "Write here");
    await visitor.done(2);
    await visitor.page.getByRole("button", { name: /^Node \d: leader, term [2-9]/ }).waitFor();
    await visitor.page.keyboard.press("Escape");
    await visitor.press("Heal all links");
  },
  async (visitor) => {
    await visitor.to(1, "Crash");
    await visitor.done(1);
    await visitor.page.keyboard.press("Home");
    await visitor.done(2);
    await visitor.to(2, "Crash");
  },
  async (visitor) => {
    const leader = await visitor.leader();
    const follower = (leader % 3) + 1;
    await visitor.to(follower, "Cut off");
    await visitor.done(1);
    await visitor.write();
    await visitor.write();
    await visitor.done(2);
    await visitor.to(leader, "Snapshot");
    await visitor.done(3);
    await visitor.to(follower, "Connect");
  },
  async (visitor) => {
    const leader = await visitor.leader();
    const members = visitor.page.getByRole("group", { name: "Members" });
    const toggled = [...[1, 2, 3].filter((id) => id !== leader), 4, 5];
    for (const id of toggled) await members.getByText(`${id}`, { exact: true }).click();
    await visitor.press("Change");
  },
];

test.each(SCENES.map((play, at) => ({ scene: at + 1, play })))("scene $scene", async ({ play, scene }) => {
  const page = await explorer().open(`#tour=${scene}`);
  await page.getByText(`${scene} of ${SCENES.length}`, { exact: true }).waitFor();
  await page.getByLabel("Speed").selectOption("2");
  await play(new Visitor(page));
  await page.getByRole("region", { name: "Tour" }).getByRole("status").waitFor();
  await page.context().close();
});
