/** The starter's page, first with the login, and with hasty or unlucky visitors. The tests run in order. */

import { chromium, type Page, type Request, type Route } from "playwright-core";
import { expect, it } from "vitest";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { pack } from "../../../host/tools/testing/package-smoke.mjs";
import { RUNTIMES } from "../../../host/tools/testing/runtimes.mjs";
import { sharedByTests } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const PASSWORD = "correct horse";
const COMMANDS = /\/api\/v1\/commands/;

const shared = sharedByTests(async (lifetime) => {
  const port = await freePort(24);
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  lifetime(() => browser.close());
  const context = await browser.newContext();
  context.setDefaultTimeout(TIMEOUT);
  const terminal = new Terminal(RUNTIMES["Node 24"], { PORT: `${port}` }, lifetime);
  return { context, page: await context.newPage(), terminal, url: `http://127.0.0.1:${port}/` };
});
let cluster: ReturnType<Terminal["start"]>;

const sees = (page: Page, text: string) => page.getByText(text).waitFor();
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const untilIdle = (page: Page) => page.getByRole("button", { disabled: true }).waitFor({ state: "detached" });
const names = (page: Page) => page.locator("li span").allTextContents();
const setHidden = (page: Page, value: boolean) =>
  page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`);

async function signUp(page: Page, name: string, password = PASSWORD): Promise<void> {
  await page.getByLabel("Email").fill(`${name}@example.org`);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await click(page, "Sign up");
}

async function book(page: Page, name: string, result = `${name}, party of 2`): Promise<void> {
  await page.getByLabel("Name").fill(name);
  await click(page, "Book");
  await sees(page, result);
  await untilIdle(page);
}

/** The next such request takes effect, but neither its reply nor its cookie reaches the browser. */
async function loseReply(page: Page, path: string | RegExp): Promise<void> {
  const forward = async (route: Route) => {
    const request = route.request();
    const body = new Uint8Array(request.postDataBuffer() ?? []);
    await (await fetch(request.url(), { method: "POST", headers: await request.allHeaders(), body })).arrayBuffer();
    await route.abort();
  };
  await page.route(path, forward, { times: 1 });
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
  cluster = terminal.start("npm run cluster");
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

/** A failure is told in a plain sentence, which is still there when the page is live again. */
async function failDuringOutage(page: Page, button: string, message: string): Promise<void> {
  await page.route("**/api/v1/**", (route) => route.fulfill({ status: 502 }));
  await Promise.all([page.waitForResponse(/v1\/(commands|sessions)/), click(page, button)]);
  await page.clock.fastForward(31_000);
  await sees(page, message);
  await setHidden(page, true);
  await sees(page, "Reconnecting");
  await page.unrouteAll();
  await setHidden(page, false);
  await page.getByText("Live", { exact: true }).waitFor();
  expect(await page.locator("#error").textContent()).toContain(message);
}

async function bookDuringOutages(page: Page): Promise<void> {
  await page.getByLabel("Name").fill("Five");
  await failDuringOutage(page, "Book", "nothing has changed");
  await book(page, "Five");
  expect(await page.locator("#error").textContent()).toBe("");
  await page.getByLabel("Name").fill("Six");
  await failDuringOutage(page, "Book", "check the list");
}

/** Presses Enter twice on a button whose request is held back. Returns a function that lets the request go on. */
async function pressWhileWaiting(page: Page, name: string, path: string | RegExp): Promise<() => Promise<void>> {
  const held: Route[] = [];
  await page.route(path, (route) => void held.push(route));
  await page.getByRole("button", { name, exact: true }).press("Enter");
  await page.getByRole("button", { name, exact: true, disabled: true }).waitFor();
  await page.keyboard.press("Enter");
  await expect.poll(() => held.length, { timeout: TIMEOUT }).toBeGreaterThan(0);
  expect(await page.locator(":focus").allTextContents()).toEqual([name]);
  expect(await page.evaluate("getComputedStyle(document.activeElement).opacity")).toBe("0.5");
  return async () => {
    await page.route(path, (route) => route.continue());
    for (const route of held) await route.continue();
    await untilIdle(page);
    await page.unrouteAll();
  };
}

async function typeDuringBooking(page: Page): Promise<void> {
  const name = page.getByLabel("Name");
  await name.fill("First");
  const reply = await pressWhileWaiting(page, "Book", COMMANDS);
  await name.fill("Second");
  await reply();
  expect(await name.inputValue()).toBe("Second");
  await book(page, "Second");
  expect(await name.inputValue()).toBe("");
  expect((await names(page)).filter((each) => each.startsWith("First"))).toHaveLength(1);
}

it("the message about an outage stays until the user acts", async () => {
  await shared().context.clock.install();
  const page = await openTab();
  await sees(page, "Free seats");
  await bookDuringOutages(page);
  await failDuringOutage(page, "Sign out", "you are still signed in");
  await page.close();
});

it("a waiting Book button is dimmed and keeps the focus, and its reply leaves newer text", async () => {
  await typeDuringBooking(shared().page);
});

/** Opens a tab with a user's bookings and a draft, whose live query is then its only way to reach the server. */
async function openCutOffTab(email: string) {
  const page = await shared().context.newPage();
  const streams = new Set<Request>();
  page.on("request", (request) => request.url().includes("/v1/watch") && streams.add(request));
  page.on("requestfailed", (request) => streams.delete(request));
  page.on("requestfinished", (request) => streams.delete(request));
  await page.goto(shared().url);
  await sees(page, email);
  await sees(page, "Free seats");
  await page.getByLabel("Name").fill("A draft");
  await page.route("**", (route) => route.abort());
  expect(streams.size).toBe(1);
  return {
    page,
    async hasForgotten(notice: string) {
      await sees(page, notice);
      expect(await page.content()).not.toMatch(new RegExp(`${email}|party of|Free seats|name="name"`));
      await expect.poll(() => streams.size, { timeout: TIMEOUT }).toBe(0);
    },
    async recoversAs(next: string) {
      await page.unrouteAll();
      await sees(page, next);
      expect(await page.getByLabel("Name").inputValue()).toBe("");
      await page.close();
    },
  };
}

/** Changes the cookie without any tab's knowledge, and leaves the earlier session open. */
async function signInElsewhere(name: string): Promise<void> {
  const { context, url } = shared();
  const data = { email: `${name}@example.org`, password: PASSWORD };
  const headers = { origin: new URL(url).origin };
  await context.request.post(`${url}api/auth/sign-in/email`, { data, headers, failOnStatusCode: true });
}

it("visible and hidden tabs follow a sign-out and a sign-in, although they cannot reach the server", async () => {
  const { page } = shared();
  const tabs = [await openCutOffTab("ada@example.org"), await openCutOffTab("ada@example.org")] as const;
  await setHidden(tabs[0].page, true);
  await sees(tabs[0].page, "Reconnecting");
  // The outage reaches this tab too, just after its sign-out.
  await page.route("**/get-session", (route) => route.abort());
  await click(page, "Sign out");
  for (const tab of tabs) await tab.hasForgotten("You are signed out.");
  await page.unrouteAll();
  await signUp(page, "bob");
  await sees(page, "bob@example.org");
  for (const tab of tabs) await tab.hasForgotten("Connecting…");
  for (const tab of tabs) await tab.recoversAs("bob@example.org");
});

it("a sign-in by a link or a provider ends the live queries of a session that is still open", async () => {
  const tab = await openCutOffTab("bob@example.org");
  await signInElsewhere("ada");
  const arrival = await openTab();
  await tab.hasForgotten("Connecting…");
  await tab.recoversAs("ada@example.org");
  await sees(shared().page, "ada@example.org");
  await arrival.close();
});

it("a new tab of the same session leaves the others alone, and Back brings no draft to the next user", async () => {
  const { page, url } = shared();
  await page.getByLabel("Name").fill("A draft");
  const other = await openTab();
  await book(other, "Seven");
  await sees(page, "Seven, party of 2");
  expect(await page.getByLabel("Name").inputValue()).toBe("A draft");
  await page.goto(`${url}page.css`);
  await signInElsewhere("bob");
  await page.goBack();
  for (const each of [page, other]) await sees(each, "bob@example.org");
  expect(await page.getByLabel("Name").inputValue()).toBe("");
  await other.close();

  // Playwright turns the back/forward cache off.
  await signInElsewhere("ada");
  await page.evaluate('dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }))');
  await sees(page, "ada@example.org");
});

it("a tab that has missed a change of user books for nobody, and says so until the user acts", async () => {
  const { page } = shared();
  await sees(page, "Free seats");
  await signInElsewhere("bob");
  await book(page, "For Ada", "bob@example.org");
  expect(await page.locator("#notice").textContent()).toContain("signed out before the server confirmed your change");
  await book(page, "For Bob");
  expect(await page.locator("#notice").textContent()).toBe("");
  expect((await names(page)).filter((name) => name.startsWith("For"))).toEqual(["For Bob, party of 2"]);
});

it("a sign-out whose reply is lost reaches all tabs", async () => {
  const { page } = shared();
  const tab = await openCutOffTab("bob@example.org");
  for (const each of [page, tab.page]) {
    await setHidden(each, true);
    await sees(each, "Reconnecting");
  }
  await loseReply(page, COMMANDS);
  await click(page, "Sign out");
  await tab.hasForgotten("You are signed out.");
  await sees(page, "You are signed out.");
  await tab.page.close();
  await setHidden(page, false);
});

it("the login's forms tell an outage in a plain sentence, until the next attempt", async () => {
  const { page } = shared();
  const json = { error: "not applied", message: "this member is not ready", definite: true };
  await page.route("**/api/auth/**", (route) => route.fulfill({ status: 503, json }));
  await signUp(page, "ada", "another password");
  await sees(page, "The server is unavailable. Please try again.");
  await page.unrouteAll();
  const reply = await pressWhileWaiting(page, "Sign up", "**/sign-up/email");
  expect(await page.locator("#notice").textContent()).toBe("");
  await reply();
  await sees(page, "This address has an account.");
});

it("a reset or a sign-up whose reply is lost is not reported as refused", async () => {
  const { page, url } = shared();
  await page.reload();
  await signUp(page, "ada");
  await sees(page, "User already exists");
  await click(page, "Reset my password");
  await cluster.prints(/#reset=\w+/);
  await page.goto(`${url}${/#reset=\w+/.exec(cluster.output())}`);
  await page.getByLabel("New password").fill(PASSWORD);
  await loseReply(page, "**/reset-password");
  await click(page, "Save");
  await sees(page, "Your password may have changed already.");

  await page.getByRole("link", { name: "Back" }).click();
  await loseReply(page, "**/sign-up/email");
  await signUp(page, "cleo");
  await sees(page, "cleo@example.org");
});

it("without the login, too, messages and newer text stay", async () => {
  const { page, terminal, url } = shared();
  await cluster.pressCtrlC();
  await terminal.run("npx metalraft init ../plain && mv node_modules ../plain");
  terminal.cd("../plain");
  await terminal.start("npm run dev").prints(/serves/);
  await page.goto(url);
  await sees(page, "Free seats");
  await bookDuringOutages(page);
  await typeDuringBooking(page);
});
