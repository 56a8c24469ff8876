/** docs/examples/seats: three members, two workers, and two pages in Chromium, while the leader is killed. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { expect, it, onTestFinished, vi } from "vitest";
import { chromiumPath } from "../../host/tools/pictures/chromium.mjs";
import { EXAMPLE_TIMEOUT, makeProject, ROOT } from "../support/processes/example.js";
import { freePort } from "../support/processes/ports.js";

const EXAMPLE = join(ROOT, "docs/examples/seats");
const WAIT = { timeout: EXAMPLE_TIMEOUT / 3 };

async function hold(page: Page, seats: readonly string[], email: string): Promise<void> {
  for (const seat of seats) await page.getByLabel(`Seat ${seat}, free`).click();
  await page.getByLabel("Email").fill(email);
  await page.getByRole("button", { name: "Hold seats" }).click();
}

it("sells seats, and frees others, while its leader is killed", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const port = await freePort(12);
  const env = { ...process.env, PORT: String(port) };
  const example = spawn(process.execPath, [join(EXAMPLE, "start.mjs")], {
    cwd: makeProject(),
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const closed = once(example, "close");
  onTestFinished(async () => {
    example.kill();
    await closed;
  });
  let output = "";
  example.stdout.on("data", (text) => (output += text));
  const lines = (pattern: RegExp) => output.split("\n").filter((line) => pattern.test(line));
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  await vi.waitUntil(() => lines(/^open/).length === 2, WAIT);
  const errors: Error[] = [];
  const [ada, bob] = [await browser.newPage(), await browser.newPage({ viewport: { width: 375, height: 760 } })];
  for (const [at, page] of [ada, bob].entries()) {
    page.on("pageerror", (error) => errors.push(error)).setDefaultTimeout(WAIT.timeout);
    await page.goto(`http://127.0.0.1:${port + at}`);
  }

  await hold(bob, ["F2", "F3"], "bob");
  await bob.getByText("Enter an email address").waitFor();
  await hold(bob, [], "bob@example.org");
  await ada.getByLabel("Seat F2, held").waitFor();
  process.kill(Number(lines(/leads/).at(-1)?.split(" ").at(-1)), "SIGKILL");

  await hold(ada, ["C5", "C6"], "ada@example.org");
  await ada.getByRole("button", { name: "Pay €48" }).click();
  await ada.getByText("Booked: C5, C6").waitFor();
  await bob.getByLabel("Seat C5, sold").waitFor();
  await ada.getByLabel("Seat F2, free").waitFor();
  await bob.getByText("Your hold has expired").waitFor();
  await vi.waitUntil(() => lines(/^(webhook|mail)/).length >= 3, WAIT);
  expect(lines(/^webhook.*: sold$/)).toHaveLength(2);
  expect(lines(/^mail/)).toEqual(["mail to ada@example.org: your tickets for C5, C6"]);
  expect(await bob.evaluate("document.documentElement.scrollWidth")).toBe(375);
  expect(errors).toEqual([]);
});

it("passes its simulation", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const test = spawn(process.execPath, [join(EXAMPLE, "machine.test.mjs")], { cwd: makeProject() });
  const [output, [code]] = await Promise.all([test.stdout.toArray(), once(test, "close")]);
  expect(code, output.join("")).toBe(0);
});
