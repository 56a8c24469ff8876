/** The page of `init --login` under `npm run cluster`, with hasty or unlucky visitors. The tests run in order. */

import { chromium, type Page } from "playwright-core";
import { expect, it } from "vitest";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { pack } from "../../../host/tools/testing/package-smoke.mjs";
import { RUNTIMES } from "../../../host/tools/testing/runtimes.mjs";
import { sharedByTests } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const shared = sharedByTests(async (lifetime) => {
  const port = await freePort(24);
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  lifetime(() => browser.close());
  const context = await browser.newContext();
  context.setDefaultTimeout(TIMEOUT);
  const terminal = new Terminal(RUNTIMES["Node 24"], { PORT: `${port}` }, lifetime);
  return { context, page: await context.newPage(), terminal, url: `http://127.0.0.1:${port}/` };
});

const sees = (page: Page, text: string) => page.getByText(text).waitFor();
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const names = (page: Page) => page.locator("li span").allTextContents();
const setHidden = (page: Page, value: boolean) =>
  page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`);

async function signUp(page: Page, name: string, password = "correct horse"): Promise<void> {
  await page.getByLabel("Email").fill(`${name}@example.org`);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await click(page, "Sign up");
}

async function book(page: Page, name: string, result = `${name}, party of 2`): Promise<void> {
  await page.getByLabel("Name").fill(name);
  await click(page, "Book");
  await sees(page, result);
  await page.locator("button:disabled").waitFor({ state: "detached" });
}

async function openTab(): Promise<Page> {
  const page = await shared().context.newPage();
  await page.goto(shared().url);
  return page;
}

it("the cluster prints only the address at which a sign-up works", async () => {
  const { page, terminal, url } = shared();
  await terminal.run(`npx ./${(await pack(terminal.directory)).archive} init my-app --login`);
  terminal.cd("my-app");
  await terminal.install("npm install");
  const cluster = terminal.start("npm run cluster");
  await cluster.prints(/type here/);
  expect(new Set(cluster.output().match(/http:\S+/g))).toEqual(new Set([url]));
  await page.goto(url);
  await signUp(page, "ada", "short");
  await sees(page, "at least 8 characters");
  await signUp(page, "ada");
  await sees(page, "Free seats: 20");
});

it("a double-click cancels one booking, although the next one moves under the pointer", async () => {
  const { page } = shared();
  for (const name of ["One", "Two"]) await book(page, name);
  await page.getByRole("button", { name: "Cancel" }).first().click();
  await sees(page, "Free seats: 18");
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await book(page, "Three");
  expect(await names(page)).toEqual(["Two, party of 2", "Three, party of 2"]);
});

it("a live update leaves the focus on its button", async () => {
  const { page } = shared();
  await page.getByRole("button", { name: "Cancel" }).last().focus();
  const other = await openTab();
  await book(other, "Four");
  await other.getByRole("button", { name: "Cancel" }).first().click();
  await expect.poll(() => names(page), { timeout: TIMEOUT }).toEqual(["Three, party of 2", "Four, party of 2"]);
  await other.close();
  expect(await page.locator("li:has(:focus) span").allTextContents()).toEqual(["Three, party of 2"]);
});

it("an outage is told in plain sentences, until the page is live again", async () => {
  const page = await shared().context.newPage();
  await page.clock.install();
  await page.goto(shared().url);
  await sees(page, "Free seats");
  const error = page.locator("#error");
  const failsWith = async (name: string, message: string) => {
    await page.route("**/api/v1/**", (route) => route.fulfill({ status: 502 }));
    await Promise.all([page.waitForResponse(/v1\/(commands|sessions)/), click(page, name)]);
    await page.clock.fastForward(31_000);
    await error.getByText(message).waitFor();
    await setHidden(page, true);
    await sees(page, "Reconnecting");
    await page.unrouteAll();
    await setHidden(page, false);
    await page.getByText("Live", { exact: true }).waitFor();
  };
  await page.getByLabel("Name").fill("Five");
  await failsWith("Book", "nothing has changed");
  expect(await error.textContent()).toBe("");
  await book(page, "Five");
  await page.getByLabel("Name").fill("Six");
  await failsWith("Book", "check the list");
  expect(await error.textContent()).toBe("");
  await failsWith("Sign out", "you are still signed in");
  expect(await error.textContent()).toContain("still signed in");
  await page.close();
});

it("a tab that has missed a change of user shows the new one, and books for nobody before that", async () => {
  const { page } = shared();
  const [stale, other] = [await openTab(), await openTab()];
  for (const each of [page, stale]) {
    await sees(each, "Free seats");
    await setHidden(each, true);
    await sees(each, "Reconnecting");
  }
  await Promise.all([other.waitForEvent("load"), click(other, "Sign out")]);
  await signUp(other, "bob");
  await sees(other, "bob@example.org");

  await setHidden(page, false);
  await sees(page, "bob@example.org");
  await book(stale, "For Ada", "bob@example.org");
  await book(other, "For Bob");
  expect((await names(other)).filter((name) => name.startsWith("For"))).toEqual(["For Bob, party of 2"]);
});
