/** The built page, served from a subdirectory of a web server on loopback, in a browser that reaches nothing else. */

import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
import { chromiumPath } from "../../../../host/tools/pictures/chromium.mjs";

const BUILT = fileURLToPath(new URL("../../../../build/explorer", import.meta.url));
const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".wasm": "application/wasm",
  ".svg": "image/svg+xml",
};
/** Where the page lies on its server. */
const DIRECTORY = "/some/folder/";

/** Twenty pictures a second show a test as much as sixty, and take less of the time that other tests need. */
const FEWER_FRAMES = "requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 50)";
/** A bound on hanging, for a machine whose cores are busy. */
const ACTION_TIMEOUT_MS = 90_000;

/** Serves the files of the page. */
export async function servePage(): Promise<{ readonly server: Server; readonly url: string }> {
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "/", "http://localhost");
    const name = pathname === DIRECTORY ? "index.html" : normalize(pathname.slice(DIRECTORY.length));
    try {
      const content = readFileSync(join(BUILT, name));
      response.writeHead(200, { "content-type": TYPES[extname(name)] ?? "application/octet-stream" }).end(content);
    } catch {
      response.writeHead(404).end();
    }
  });
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${DIRECTORY}` };
}

/** The browser of a file of tests. In the end the pages must not have complained of anything. */
export function useExplorer(): () => Explorer {
  let explorer: Explorer | undefined;
  beforeAll(async () => {
    explorer = await Explorer.start();
  });
  afterAll(async () => {
    await explorer?.close();
    expect(explorer?.problems).toEqual([]);
  });
  return () => {
    if (explorer === undefined) throw new Error("the browser has not been started yet");
    return explorer;
  };
}

/** Lets time run fast until somebody leads; answers who. */
export async function elect(page: Page): Promise<number> {
  await page.getByLabel("Speed").selectOption("20");
  const leader = page.getByRole("button", { name: /^Node \d: leader/ });
  await leader.waitFor();
  return Number(/\d/.exec((await leader.getAttribute("aria-label")) ?? "")?.[0]);
}

/** Time stands still: things happen when a test says so. */
export async function pause(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Pause", exact: true }).first().click();
}

export class Explorer {
  /** What went wrong in the page. */
  readonly problems: string[] = [];

  private constructor(
    readonly browser: Browser,
    readonly server: Server,
    readonly url: string,
  ) {}

  static async start(): Promise<Explorer> {
    const executablePath = chromiumPath();
    if (executablePath === undefined) throw new Error("there is no chromium on the PATH: install it");
    const { server, url } = await servePage();
    return new Explorer(await chromium.launch({ executablePath }), server, url);
  }

  /** Opens the page; what it reports as an error is kept in `problems`. */
  open(hash = "", options: BrowserContextOptions = {}): Promise<Page> {
    return this.visit(`${this.url}${hash}`, options);
  }

  /** Opens a page of another server. */
  async visit(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
    context.setDefaultTimeout(ACTION_TIMEOUT_MS);
    await context.addInitScript(FEWER_FRAMES);
    const page = await context.newPage();
    page.on("pageerror", (error) => this.problems.push(error.message));
    page.on("console", (message) => {
      if (message.type() === "error") this.problems.push(message.text());
    });
    await page.goto(url);
    return page;
  }

  async close(): Promise<void> {
    await this.browser.close();
    this.server.close();
  }
}
