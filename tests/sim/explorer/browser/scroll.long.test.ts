/** A long run can be dragged through. The smoothness is reported, not asserted: it depends on the machine. */

import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { byExtent } from "../../../support/extent.js";
import { useExplorer } from "./browser.js";

const explorer = useExplorer();
const ACTIONS = byExtent({ quick: 10_000, all: 100_000 });
const MOVES = byExtent({ quick: 20, all: 120 });

/** Frames a second that the page draws while something is done. */
async function framesDuring(page: Page, act: () => Promise<void>): Promise<number> {
  await page.evaluate(`
    globalThis.drawnAt = [];
    const frame = (now) => {
      globalThis.drawnAt.push(now);
      globalThis.next = requestAnimationFrame(frame);
    };
    globalThis.next = requestAnimationFrame(frame);
  `);
  await act();
  const times = await page.evaluate<number[]>("cancelAnimationFrame(globalThis.next), globalThis.drawnAt");
  return Math.round(((times.length - 1) * 1000) / Math.max(1, (times.at(-1) ?? 0) - (times[0] ?? 0)));
}

test("a long run is dragged from its end to its beginning", { timeout: 180_000 }, async () => {
  const page = await explorer().open(`#seed=1&nodes=5&steps=${ACTIONS}`);
  const slider = page.getByRole("slider", { name: "Moment of the run" });
  await slider.waitFor({ timeout: 170_000 });
  const length = Number(await slider.getAttribute("aria-valuemax"));
  expect(length).toBeGreaterThanOrEqual(ACTIONS);
  const idle = await framesDuring(page, () => page.waitForTimeout(1000));
  const { height, width, x, y } = (await slider.boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
  await page.mouse.move(x + width - 1, y + height / 2);
  await page.mouse.down();
  const dragging = await framesDuring(page, async () => {
    for (let i = 0; i <= MOVES; i++) await page.mouse.move(x + (width - 1) * (1 - i / MOVES), y + height / 2);
  });
  await page.mouse.up();
  await expect.poll(async () => Number(await slider.getAttribute("aria-valuenow"))).toBeLessThan(length / 10);
  process.stderr.write(`${length} steps: ${dragging} frames a second while dragging, ${idle} when nothing happens\n`);
  await page.context().close();
});
