/** docs/examples/seats: three members, and two buyers with 20 live queries in Chromium, while the leader is killed. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { chromium, type Page } from "playwright-core";
import { expect, it, onTestFinished, vi } from "vitest";
import { WATCH_MANY_PATH } from "../../host/client/replica/protocol.js";
import { decodeData } from "../../host/machine/codec.js";
import { chromiumPath } from "../../host/tools/pictures/chromium.mjs";
import { EXAMPLE_TIMEOUT, makeProject, ROOT } from "../support/processes/example.js";
import { freePort } from "../support/processes/ports.js";

const EXAMPLE = join(ROOT, "docs/examples/seats");
const WAIT = { timeout: EXAMPLE_TIMEOUT / 3 };

async function logIn(page: Page, name: string): Promise<void> {
  await page.getByLabel("Your name").fill(name);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByText(`Hello, ${name}`).waitFor();
}

async function hold(page: Page, seats: readonly string[]): Promise<void> {
  for (const seat of seats) await page.getByLabel(`Seat ${seat}, free`).click();
  await page.getByRole("button", { name: "Hold seats" }).click();
}

it("sells seats, and frees others, while its leader is killed", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const port = await freePort(7);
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
  await vi.waitUntil(() => lines(/^open/).length === 3 && lines(/leads/).length > 0, WAIT);
  const errors: Error[] = [];
  const streams = new Map<Page, number>();
  const [ada, bob] = [await browser.newPage(), await browser.newPage({ viewport: { width: 375, height: 760 } })];
  // Ada's page comes from the leader, and Bob's from the next member.
  const [id = 0, pid = 0] = (/member (\d) leads.* (\d+)$/.exec(lines(/leads/).at(-1) ?? "") ?? []).slice(1).map(Number);
  for (const [at, page] of [ada, bob].entries()) {
    page.on("pageerror", (error) => errors.push(error)).setDefaultTimeout(WAIT.timeout);
    page.on("request", (request) => {
      const [url, body] = [request.url(), request.postDataBuffer()];
      if (!url.endsWith(WATCH_MANY_PATH) || body === null) return;
      streams.set(page, (decodeData(body) as { queries: unknown[] }).queries.length);
    });
    await page.goto(`http://127.0.0.1:${port + ((id - 1 + at) % 3)}`);
  }
  await bob.getByText("96 of 96 seats are free").waitFor();
  const anonymous = await fetch(new URL("/api/v1/commands/hold", bob.url()), { method: "POST", body: '["A1"]' });
  expect(anonymous.status).toBe(401);
  await logIn(ada, "Ada <b>Ö</b>");
  await logIn(bob, "Bob");

  await hold(bob, ["F1", "F2", "F3", "F4", "F5", "F6", "F7"]);
  await bob.getByText("Choose at most six seats").waitFor();
  await hold(bob, ["F7"]);
  await ada.getByLabel("Seat F2, held").waitFor();
  expect(pid).toBeGreaterThan(0);
  process.kill(pid, "SIGKILL");

  await hold(ada, ["C5", "C6"]);
  await ada.getByRole("button", { name: "Pay €48" }).click();
  await ada.getByText("Your tickets: C5, C6").waitFor();
  await bob.getByLabel("Seat C5, sold").waitFor();
  await ada.getByLabel("Seat F2, free").waitFor();
  await bob.getByText("Your hold has expired").waitFor();
  await bob.getByText("Your tickets: none yet").waitFor();
  await bob.getByText("94 of 96 seats are free").waitFor();
  await vi.waitUntil(() => lines(/^webhook/).length >= 2 && lines(/^mail/).length > 0, WAIT);
  expect(lines(/^webhook/).filter((line) => !line.endsWith(": sold"))).toEqual([]);
  expect(lines(/^mail/)).toEqual(["mail to Ada <b>Ö</b>: your tickets for C5, C6"]);
  expect([...streams.values()]).toEqual([10, 10]);
  expect(await bob.evaluate("document.documentElement.scrollWidth")).toBe(375);
  expect(errors).toEqual([]);
});

it("passes its simulation", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const test = spawn(process.execPath, [join(EXAMPLE, "machine.test.mjs")], { cwd: makeProject() });
  const [output, [code]] = await Promise.all([test.stdout.toArray(), once(test, "close")]);
  expect(code, output.join("")).toBe(0);
});
