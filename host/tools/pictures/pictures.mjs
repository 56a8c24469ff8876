/** Takes the pictures of docs/guide/explorer.md: the built page in a Chromium, doing what the manual tells of. */

import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { ROOT } from "../process.mjs";
import { chromiumPath } from "./chromium.mjs";

/** @typedef {import("playwright-core").Page} Page */

const DIRECTORY = join(ROOT, "docs/pictures");
const DESKTOP = { width: 1120, height: 700 };
const PHONE = { width: 390, height: 844 };
/** Ports that hardly anybody uses. */
const PORTS = ["--http-port", "28101", "--raft-port", "28201"];

/**
 * @param {Page} page
 * @param {string} name
 */
function press(page, name) {
  return page.getByRole("button", { name, exact: true }).first().click();
}

/**
 * Runs the explorer's cluster until it has a leader, and then pauses it.
 * @param {Page} page
 */
async function elect(page) {
  await page.getByLabel("Speed").selectOption("20");
  const leader = page.getByRole("button", { name: /^Node \d: leader/ });
  await leader.waitFor();
  await press(page, "Pause");
  return leader;
}

/**
 * Starts three writes in the explorer, and leaves them in flight.
 * @param {Page} page
 */
async function write(page) {
  for (const text of ["x=5", "y=7", "x=6"]) {
    await page.getByLabel("Command").fill(text);
    await press(page, "Write");
    for (let i = 0; i < 9; i++) await press(page, "One step ahead");
  }
}

/** Simulates a faulty queue whose tokens are random, and returns the contents of the failure's file. */
async function failingRun() {
  const { defineMachine } = await import(pathToFileURL(join(ROOT, "dist/host/index.js")).href);
  const { simulate } = await import(pathToFileURL(join(ROOT, "dist/sim/index.js")).href);
  const push = (/** @type {object[]} */ jobs, /** @type {string} */ body) => jobs.push({ body, token: Math.random() });
  const queue = defineMachine({ name: "queue", initial: () => [], commands: { push } });
  const { message } = await simulate(queue, { generate: { push: () => "mail" } }).catch(
    (/** @type {Error} */ error) => error,
  );
  return JSON.parse(readFileSync(/--failure (\S+)/.exec(message)?.[1] ?? "", "utf8"));
}

/** @type {Readonly<Record<string, { hash: string, size?: typeof DESKTOP, scheme?: "dark", prepare?: (page: Page) => Promise<void>, play: (page: Page) => Promise<unknown> }>>} */
const PICTURES = {
  explorer: {
    hash: "#simulator",
    play: async (page) => {
      await elect(page);
      await write(page);
    },
  },
  "explorer-why": {
    hash: "#simulator",
    scheme: "dark",
    play: async (page) => {
      const leader = await elect(page);
      await leader.click();
      await page.getByRole("button", { name: "Why this role?" }).click();
      await page.getByText("a majority: it leads").waitFor();
    },
  },
  "explorer-branches": {
    hash: "#simulator",
    play: async (page) => {
      const leader = await elect(page);
      await write(page);
      for (let i = 0; i < 12; i++) await press(page, "One step back");
      await leader.click();
      await press(page, "Crash");
      await page.getByRole("button", { name: "Compare with Beginning" }).click();
      await page.getByText("They part here").waitFor();
      await page.locator(".notice").waitFor({ state: "detached" });
    },
  },
  "explorer-tour": {
    hash: "#tour=7",
    size: PHONE,
    play: async (page) => {
      await page.getByRole("button", { name: /^Node \d: leader/ }).waitFor();
      await press(page, "Pause");
    },
  },
  "explorer-failure": {
    hash: "#failure=failure.json",
    prepare: async (page) => {
      const json = await failingRun();
      await page.route("**/failure.json", (route) => route.fulfill({ json }));
    },
    play: (page) => page.locator("mark").first().waitFor(),
  },
  "explorer-cluster": {
    hash: "#cluster",
    play: async (page) => {
      for (const [key, value] of Object.entries({
        "config/limit": "100",
        "jobs/17": "waiting",
        greeting: "hello",
        maintenance: "off",
        version: "2.4.1",
      })) {
        await page.getByLabel("New key", { exact: true }).fill(key);
        await page.getByLabel("Value of the new key").fill(value);
        await press(page, "Add");
        await page.getByRole("button", { name: new RegExp(`^${key.split("/")[0]}`) }).waitFor();
      }
      await page.getByRole("button", { name: "version 2.4.1" }).waitFor();
      await page.getByRole("button", { name: /^greeting/ }).click();
      await page.getByLabel("Value of greeting").waitFor();
    },
  },
};

/** Takes all pictures of the explorer's guide, from a cluster that it starts for them. */
export async function takePictures() {
  const data = mkdtempSync(join(tmpdir(), "metalraft-pictures-"));
  const cluster = spawn(process.execPath, [join(ROOT, "dist/host/cli/main.js"), "cluster", "--data", data, ...PORTS]);
  const ended = new Promise((resolve) => cluster.once("exit", resolve));
  const executablePath = chromiumPath();
  let browser;
  try {
    if (executablePath === undefined) throw new Error("there is no chromium on the PATH: install it");
    const url = await new Promise((resolve, reject) => {
      let text = "";
      cluster.stdout.on("data", (chunk) => {
        text += chunk;
        const found = /see: {2}(\S+)/.exec(text)?.[1];
        if (found !== undefined) resolve(found);
      });
      void ended.then(() => reject(new Error("the cluster did not start")));
    });
    browser = await chromium.launch({ executablePath });
    mkdirSync(DIRECTORY, { recursive: true });
    for (const [name, { hash, play, prepare, scheme = "light", size = DESKTOP }] of Object.entries(PICTURES)) {
      const page = await browser.newPage({ viewport: size, colorScheme: scheme, reducedMotion: "reduce" });
      await prepare?.(page);
      await page.goto(`${url}${hash}`);
      await play(page);
      await page.mouse.move(0, 0);
      await page.screenshot({ path: join(DIRECTORY, `${name}.png`) });
      await page.close();
    }
  } finally {
    await browser?.close();
    cluster.kill("SIGINT");
    await ended;
    await rm(data, { recursive: true, force: true });
  }
}
