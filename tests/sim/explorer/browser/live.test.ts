/** The page of a running cluster. */

import { join } from "node:path";
import type { Locator, Page, Route } from "playwright-core";
import { expect, test } from "vitest";
import { CliProcess, eventually, QUICK, temporaryDirectory } from "../../../support/processes/harness.js";
import { freePort } from "../../../support/processes/ports.js";
import { elect, useExplorer } from "./browser.js";
import { forgetRefusals, signInForm } from "./sign-in-form.js";

const explorer = useExplorer();
const HOSTILE = "<img src=x onerror=alert(1)>";

test("a cluster shows its members, its logs and its keys, which can be changed", async () => {
  const ports = ["--http-port", `${await freePort(3)}`, "--raft-port", `${await freePort(3)}`];
  const command = new CliProcess(["cluster", ...QUICK, "--data", join(temporaryDirectory(), "data"), ...ports]);
  const url = await eventually("the address", () => /see: {2}(\S+)/.exec(command.stdout)?.[1]);
  const page = await explorer().visit(url);
  await page.getByText("All 3 members answer.").waitFor();
  const leader = Number(/Node (\d) leads/.exec((await page.locator(".summary").textContent()) ?? "")?.[1]);
  await page.getByRole("button", { name: `Node ${leader}: leader` }).waitFor();

  await page.getByLabel("New key", { exact: true }).fill("../a/b");
  await page.getByLabel("Value of the new key").fill(HOSTILE);
  await page.getByRole("button", { name: "Add" }).click();
  for (const name of ["../ folder", "../a/ folder"]) await page.getByRole("button", { name }).click();
  await page.getByRole("button", { name: `../a/b ${HOSTILE}` }).click();
  const value = page.getByLabel("Value of ../a/b");
  await expect.poll(() => value.inputValue()).toBe(HOSTILE);
  await value.fill("2");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("set 2 times").waitFor();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("button", { name: "Keep it" }).click();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("button", { name: "Yes, delete" }).click();
  await page.getByRole("button", { name: "All keys" }).click();
  await page.getByText("No key yet.").waitFor();

  await page.getByLabel("New key", { exact: true }).fill("lines");
  await page.getByLabel("Value of the new key").fill("a\nb");
  await page.getByRole("button", { name: "Add" }).click();
  await expect.poll(async () => (await fetch(`${url}v1/kv/lines`)).text()).toBe("a\nb");

  // What is edited keeps its line ends and its lease.
  const post = (path: string, body: unknown) => fetch(`${url}${path}`, { method: "POST", body: JSON.stringify(body) });
  const { id } = (await (await post("v1/leases", { ttl: 1000 })).json()) as { id: string };
  await fetch(`${url}v1/leases/${id}/windows`, { method: "PUT", body: "a\r\nb\r\n" });
  await page.getByRole("button", { name: /^windows/ }).click();
  await page.getByText(new RegExp(`lease ${id}: \\d+ of 1000 s left`)).waitFor();
  await page.getByLabel("Value of windows").fill("a\nc\n");
  await page.getByRole("button", { name: "Save" }).click();
  await expect.poll(async () => (await fetch(`${url}v1/kv/windows`)).text()).toBe("a\r\nc\r\n");
  expect(await (await fetch(`${url}v1/leases/${id}`)).json()).toMatchObject({ keys: ["windows"] });

  // A directory with more keys than a page of the list hides none of those after it.
  const then = Array.from({ length: 120 }, (_, i) => ({ put: { key: `many/${i}`, value: "" } }));
  await post("v1/txn", { then: [...then, { put: { key: "zebra", value: "" } }] });
  await page.getByRole("button", { name: /^zebra/ }).waitFor();
  expect(await page.getByRole("button", { name: /^many/ }).count()).toBe(1);

  await keepWhatIsWritten(page, url);
  await changeOnceForTwoClicks(page);
  await typeDuringAChange(page, url);
  await explainNewKeys(page);
  await deleteByDoubleClick(page);
  await keepTheRun(page);

  // Node 1 serves the page. The others hang: one that ended would be restarted.
  const pidOf = (node: number) => Number(new RegExp(`node ${node} .* pid (\\d+)`).exec(command.stdout)?.[1]);
  try {
    process.kill(pidOf(2), "SIGSTOP");
    await page.getByText("Node 2 is unreachable").waitFor();
    process.kill(pidOf(3), "SIGSTOP");
    await page.getByRole("alert").getByText("Nodes 2 and 3 are unreachable: no quorum").waitFor();
    process.kill(pidOf(1), "SIGSTOP");
    await page.getByRole("alert").getByText("This page has lost its node").waitFor();
  } finally {
    for (const node of [1, 2, 3]) process.kill(pidOf(node), "SIGCONT");
  }
  await page.getByRole("link", { name: "Simulator" }).click();
  await page
    .getByRole("button", { name: "Play" })
    .or(page.getByRole("button", { name: "Pause" }))
    .first()
    .waitFor();
  command.kill("SIGINT");
  await command.ended;
  await page.context().close();
});

/** What is being written stays until it is saved, and the list of keys is up to date once the node answers again. */
async function keepWhatIsWritten(page: Page, url: string): Promise<void> {
  const change = (method: string, key: string) => fetch(`${url}v1/kv/${key}`, { method });
  await change("PUT", "session");
  await page.getByRole("button", { name: /^session/ }).click();
  await page.getByLabel("Value of session").fill("a long text");
  await change("DELETE", "session");
  await change("PUT", "other");
  await page.getByRole("button", { name: /^other/ }).waitFor();
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("It has changed since you opened it.").waitFor();
  expect(await page.getByLabel("Value of session").inputValue()).toBe("a long text");
  await page.getByRole("button", { name: /^session/ }).click();
  await expect.poll(() => page.getByRole("button", { name: /^session/ }).count()).toBe(0);

  // The node does not answer for a while, and nothing changes meanwhile.
  await page.route("**/v1/keys?*", (route) => route.fulfill({ status: 200, body: "a proxy's page" }));
  await page.getByLabel("Keys that begin with").fill("no such");
  await page.getByText("The keys cannot be read").waitFor();
  await page.unroute("**/v1/keys?*");
  await page.getByText("No key begins like that.").waitFor();
  expect(await page.getByText("The keys cannot be read").count()).toBe(0);
}

/** A double-click sends one change, and a failure is one sentence. */
async function changeOnceForTwoClicks(page: Page): Promise<void> {
  const held: Route[] = [];
  await page.route("**/v1/txn", (route) => void held.push(route));
  const clickTwice = async (name: string) => {
    await page.getByRole("button", { name, exact: true }).dblclick();
    // This request follows any that the clicks have made.
    await page.evaluate('fetch("livez").then(() => undefined)');
    await expect.poll(() => held.length).toBe(1);
    return held.pop() as Route;
  };
  await page.getByLabel("Keys that begin with").fill("twice");
  await page.getByLabel("New key", { exact: true }).fill("twice");
  const json = { error: "no leader", message: "is a quorum up?", definite: true };
  await (await clickTwice("Add")).fulfill({ status: 503, json });
  await page.getByText("Not done: is a quorum up?", { exact: true }).waitFor();
  await expect.poll(() => explorer().problems.splice(0).join()).toMatch(/^[^,]*status of 503[^,]*$/);
  await (await clickTwice("Add")).continue();
  await page.getByRole("button", { name: /^twice/ }).click();
  await page.getByLabel("Value of twice").fill("2");
  await (await clickTwice("Save")).continue();
  await page.getByText("set 2 times").waitFor();
  await page.getByRole("button", { name: "Delete" }).click();
  await (await clickTwice("Yes, delete")).continue();
  await page.getByText("No key begins like that.").waitFor();
  expect([held, await page.getByRole("region", { name: "Keys" }).getByRole("alert").count()]).toEqual([[], 0]);
  await page.unroute("**/v1/txn");
}

/** A reply leaves the text that was typed meanwhile, and a button keeps the focus while it waits. */
async function typeDuringAChange(page: Page, url: string): Promise<void> {
  const held: Route[] = [];
  await page.route("**/v1/txn", (route) => void held.push(route));
  const submitAndType = async (name: string, field: Locator, text: string) => {
    await page.getByRole("button", { name, exact: true }).press("Enter");
    await page.getByRole("button", { name, exact: true, disabled: true }).waitFor();
    await page.keyboard.press("Enter");
    await page.evaluate('fetch("livez").then(() => undefined)');
    expect(await page.locator(":focus").allTextContents()).toEqual([name]);
    expect(await page.evaluate("getComputedStyle(document.activeElement).opacity")).not.toBe("1");
    await field.fill(text);
    await expect.poll(() => held.length).toBe(1);
    await held.pop()?.continue();
    await page.getByRole("button", { name, exact: true, disabled: false }).waitFor();
    expect(await field.inputValue()).toBe(text);
  };
  const [key, value] = [page.getByLabel("New key", { exact: true }), page.getByLabel("Value of typed/a")];
  await page.getByLabel("Keys that begin with").fill("typed/");
  await key.fill("typed/a");
  await submitAndType("Add", key, "typed/b");
  await page.getByRole("button", { name: /^typed\/a/ }).click();
  await value.fill("saved");
  await submitAndType("Save", value, "saved, and more");
  await page.unroute("**/v1/txn");
  for (const name of ["Save", "Add"]) await page.getByRole("button", { name, exact: true }).click();
  await expect.poll(async () => (await fetch(`${url}v1/kv/typed/a`)).text()).toBe("saved, and more");
  await expect.poll(() => key.inputValue()).toBe("");
}

/** A key that is too long, or that the list will not show, gets a plain sentence. */
async function explainNewKeys(page: Page): Promise<void> {
  const add = async (key: string, message: string) => {
    await page.getByLabel("New key", { exact: true }).fill(key);
    await page.getByRole("button", { name: "Add" }).click();
    await page.getByText(message, { exact: true }).waitFor();
  };
  await add("ü".repeat(300), "Not done: the key has 600 bytes: a key has 1 to 512 bytes of UTF-8.");
  await expect.poll(() => explorer().problems.splice(0).join()).toMatch(/^[^,]*status of 400[^,]*$/);
  await add("elsewhere", "Added elsewhere. The list shows only keys that begin with typed/.");
}

/** The second click of a double-click lands on the next key, which has moved up. */
async function deleteByDoubleClick(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("button", { name: "Yes, delete" }).click();
  await page.getByRole("button", { name: /^typed\/a/ }).waitFor({ state: "detached" });
  const next = page.getByRole("button", { name: /^typed\/b/ });
  await next.hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.evaluate('fetch("livez").then(() => undefined)');
  expect(await next.getAttribute("aria-expanded")).toBe("false");
}

/** The simulated run is still there after a look at the cluster. So is one that came from a link. */
async function keepTheRun(page: Page): Promise<void> {
  await page.getByRole("link", { name: "Simulator" }).click();
  await elect(page);
  await page.getByLabel("Command").fill("mine=1");
  await page.getByRole("button", { name: "Write", exact: true }).click();
  await page.locator(".entry.committed", { hasText: "mine=1" }).first().waitFor();
  await page.getByRole("link", { name: "Cluster" }).click();
  await page.getByText("All 3 members answer.").waitFor();
  await page.goBack();
  await page.locator(".entry.committed", { hasText: "mine=1" }).first().waitFor();
  await page.getByRole("button", { name: "Runs" }).click();
  await page.getByRole("button", { name: "Make a link" }).click();
  const link = await page.getByLabel("Link").inputValue();
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: "Cluster" }).click();

  const shared = await explorer().visit(link);
  const entry = shared.locator(".entry", { hasText: "mine=1" }).first();
  await entry.waitFor();
  await shared.getByRole("link", { name: "Cluster" }).click();
  await shared.getByText("All 3 members answer.").waitFor();
  await shared.getByRole("link", { name: "Simulator" }).click();
  await expect.poll(() => shared.url()).toBe(link);
  await entry.waitFor();
  await shared.context().close();
}

/** Gives a cluster its first user, who may do everything. */
async function addRoot(url: string, password: string): Promise<void> {
  const root = { name: "root", password, user: "root", role: "root" };
  for (const what of ["user/add", "role/add", "user/grant", "enable"]) {
    const response = await fetch(`${url}v3/auth/${what}`, { method: "POST", body: JSON.stringify(root) });
    if (!response.ok) throw new Error(`${what}: ${await response.text()}`);
  }
}

test("where the cluster has users, the page asks who is there", async () => {
  const ports = ["--http-port", `${await freePort(1)}`, "--raft-port", `${await freePort(1)}`];
  const command = new CliProcess(["cluster", "--nodes", "1", "--data", join(temporaryDirectory(), "data"), ...ports]);
  const url = await eventually("the address", () => /see: {2}(\S+)/.exec(command.stdout)?.[1]);
  await addRoot(url, "grüße");
  const page = await explorer().visit(url);
  const { form, signIn } = signInForm(page);
  await form.getByText("This cluster has users").waitFor();
  await signIn("wrong");
  await form
    .getByText(/password/)
    .first()
    .waitFor();
  await signIn("grüße");
  await page.getByText("No key yet.").waitFor();
  await page.getByRole("button", { name: "Sign out root" }).click();
  await form.waitFor();
  await page.context().close();
  command.kill("SIGINT");
  await command.ended;
  forgetRefusals(explorer());
});

test("a strict node that restarts alone raises the alarm, and asks for no login", async () => {
  const data = join(temporaryDirectory(), "data");
  const ports = ["--http-port", `${await freePort(3)}`, "--raft-port", `${await freePort(3)}`];
  const cluster = new CliProcess(["cluster", ...QUICK, "--data", data, ...ports]);
  const url = await eventually("the address", () => /see: {2}(\S+)/.exec(cluster.stdout)?.[1]);
  cluster.kill("SIGINT");
  await cluster.ended;
  const node = new CliProcess(["serve", "--data", join(data, "node-1"), "--no-status-without-quorum"]);
  await eventually("the node", () => fetch(`${url}livez`).catch(() => undefined));
  const page = await explorer().visit(url);
  await page.getByRole("alert").getByText("This node reaches no majority: no quorum").waitFor();
  await page.getByRole("alert").getByText("start the other members").waitFor();
  expect(await signInForm(page).form.count()).toBe(0);
  await page.context().close();
  node.kill("SIGINT");
  await node.ended;
  forgetRefusals(explorer(), /503/);
});

test("--no-explorer leaves the page out", async () => {
  const ports = ["--http-port", `${await freePort(1)}`, "--raft-port", `${await freePort(1)}`];
  const data = join(temporaryDirectory(), "data");
  const command = new CliProcess(["cluster", "--nodes", "1", "--data", data, ...ports, "--no-explorer"]);
  const url = await eventually("the address", () => /node 1 {2}(\S+)/.exec(command.stdout)?.[1]);
  expect((await fetch(url)).status).toBe(404);
  expect((await fetch(`${url}/v1/status`)).status).toBe(200);
  command.kill("SIGINT");
  await command.ended;
  expect(command.stdout).not.toContain("in a browser");
});
