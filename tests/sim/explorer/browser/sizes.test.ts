/** The page on screens of all sizes. */

import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { elect, pause, useExplorer } from "./browser.js";

const explorer = useExplorer();

/** What reaches beyond the right edge of the page. */
function tooWide(page: Page): Promise<number> {
  return page.evaluate<number>("document.documentElement.scrollWidth - document.documentElement.clientWidth");
}

test.each([
  { width: 320, height: 568 },
  { width: 390, height: 844 },
  { width: 768, height: 1024 },
  { width: 1920, height: 1080 },
])("$width by $height: nothing is cut off, and the picture stays in sight", async (viewport) => {
  const page = await explorer().open("#simulator", { viewport, hasTouch: viewport.width < 1000 });
  const leader = await elect(page);
  await pause(page);
  expect(await tooWide(page)).toBe(0);
  const node = page.getByRole("button", { name: `Node ${leader}: leader` });
  await node.click();
  await page.getByRole("button", { name: "Let its disk lie" }).scrollIntoViewIfNeeded();
  const { y = -1, height = 0 } = (await node.boundingBox()) ?? {};
  expect(y).toBeGreaterThanOrEqual(0);
  expect(y + height).toBeLessThanOrEqual(viewport.height);
  // What is said in answer is in sight, wherever the button was: between the picture and the time line.
  await page.getByRole("button", { name: "Write here" }).click();
  await page.getByRole("button", { name: "Why this role?" }).click();
  const why = (await page.getByRole("heading", { name: `Why does node ${leader} lead?` }).boundingBox())?.y ?? -1;
  expect(why).toBeGreaterThan(viewport.width < 860 ? y + height : 0);
  expect(why).toBeLessThan(viewport.height);
  for (const name of ["Runs", "Help"]) {
    await page.getByRole("button", { name, exact: true }).click();
    expect(await tooWide(page)).toBe(0);
    await page.keyboard.press("Escape");
  }
  await page.context().close();
});

test("on a phone, a node's actions come into sight when it is selected", async () => {
  const page = await explorer().open("#tour=7", { viewport: { width: 390, height: 844 }, hasTouch: true });
  await page.getByRole("button", { name: /^Node \d: leader/ }).tap();
  const footer = (await page.locator("footer").boundingBox())?.y ?? 0;
  const button = page.getByRole("button", { name: "Cut off" });
  await expect.poll(async () => ((await button.boundingBox())?.y ?? footer) + 30).toBeLessThan(footer);
  // The tour's card is out of sight now, so the picture has its task.
  expect(await page.locator("figcaption.task").getAttribute("data-task")).toContain("cut it off");
  await page.context().close();
});

test.each([
  ["figure-8", 5],
  ["membership", 4],
])("on a phone, each step of %s shows its card together with the logs", async (name, steps) => {
  const page = await explorer().open(`#situation=${name}`, { viewport: { width: 390, height: 844 } });
  const card = page.getByRole("region", { name: "Situation" });
  for (let step = 1; step <= steps; step++) {
    await card.getByText(`${step} of ${steps}`).waitFor();
    const footer = (await page.locator("footer").boundingBox())?.y ?? 0;
    for (const part of [page.getByRole("region", { name: "Logs" }), card.getByRole("button", { name: "Back" })]) {
      const { y = -1, height = 0 } = (await part.boundingBox()) ?? {};
      expect(y).toBeGreaterThan(0);
      expect(y + height).toBeLessThanOrEqual(Math.min(footer, 844));
    }
    if (step < steps) await card.getByRole("button", { name: "Next" }).click();
  }
  await page.context().close();
});

test("the paused time line is drawn again when the window changes", async () => {
  const page = await explorer().open("#simulator");
  await elect(page);
  await pause(page);
  await page.setViewportSize({ width: 390, height: 844 });
  const stretch =
    '(({ width, clientWidth }) => width / devicePixelRatio - clientWidth)(document.querySelector(".timeline canvas"))';
  await expect.poll(() => page.evaluate<number>(stretch)).toBe(0);
  await page.context().close();
});

/** Names what has the focus, of the parts that scroll, if something else covers it, in whole or in part; null if it is in sight. */
const COVERED = `(() => {
  const one = document.activeElement;
  if (one.closest("aside, .logs") === null) return null;
  const { bottom, left, right, top } = one.getBoundingClientRect();
  const isSeen = [top + 2, (top + bottom) / 2, bottom - 2].every((y) => {
    const there = document.elementFromPoint(Math.max(1, Math.min((left + right) / 2, innerWidth - 1)), y);
    return there !== null && (one.contains(there) || there.contains(one));
  });
  return isSeen ? null : one.getAttribute("aria-label") ?? one.textContent;
})()`;

test.each([
  ["the tour on a phone", "#tour=1", { width: 360, height: 740 }],
  ["the simulator on a phone", "#simulator", { width: 360, height: 740 }],
  ["the simulator in a low window", "#simulator", { width: 1000, height: 420 }],
])("what has the focus is in sight: %s", async (_, hash, viewport) => {
  const page = await explorer().open(hash, { viewport });
  await page.getByRole("slider", { name: "Moment of the run" }).waitFor();
  await pause(page);
  const covered: string[] = [];
  for (const key of ["Tab", "Shift+Tab"]) {
    for (let i = 0; i < 60; i++) {
      await page.keyboard.press(key);
      const name = await page.evaluate<string | null>(COVERED);
      if (name !== null) covered.push(`${key}: ${name}`);
    }
  }
  expect(covered).toEqual([]);
  await page.context().close();
});

/** Goes to the right end of the time line; answers which part of the run is over there. */
async function partAtEnd(page: Page): Promise<number> {
  const slider = page.getByRole("slider", { name: "Moment of the run" });
  const { height, width, x, y } = (await slider.boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
  const before = await slider.getAttribute("aria-valuenow");
  await page.mouse.click(x + width - 1, y + height / 2);
  await expect.poll(() => slider.getAttribute("aria-valuenow")).not.toBe(before);
  return Number(await slider.getAttribute("aria-valuenow")) / Number(await slider.getAttribute("aria-valuemax"));
}

test("a key looks closer at the time line, and two fingers do", async () => {
  const page = await explorer().open("#simulator", { hasTouch: true });
  await elect(page);
  await pause(page);
  await page.keyboard.press("Home");
  expect(await partAtEnd(page)).toBeGreaterThan(0.9);
  await page.keyboard.press("Home");
  for (let i = 0; i < 6; i++) await page.keyboard.press("+");
  expect(await partAtEnd(page)).toBeLessThan(0.9);
  for (let i = 0; i < 6; i++) await page.keyboard.press("-");
  await page.keyboard.press("Home");
  expect(await partAtEnd(page)).toBeGreaterThan(0.9);

  const { height = 0, width = 0, x = 0, y = 0 } = (await page.locator(".timeline").boundingBox()) ?? {};
  const touch = await page.context().newCDPSession(page);
  const fingers = (apart: number) =>
    [-apart, apart].map((by, id) => ({ x: x + width / 4 + by, y: y + height / 2, id }));
  await touch.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: fingers(10) });
  await touch.send("Input.dispatchTouchEvent", { type: "touchMove", touchPoints: fingers(25) });
  await touch.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
  await page.keyboard.press("Home");
  expect(await partAtEnd(page)).toBeLessThan(0.9);
  await page.context().close();
});
