/** Visits the starter's page through nginx, while one member is cut off from the others. */

import { chromium, type Page } from "playwright-core";
import { expect, onTestFinished, vi } from "vitest";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { IDS } from "../../e2e/guide/hosts.js";
import type { Site } from "./login-site.js";
import { TIMEOUT } from "./terminal.js";

interface Login {
  signIn(page: Page): Promise<void>;
  /** Runs while the member that is cut off still takes itself for the leader. */
  atCut(id: number): Promise<void>;
}

async function memberWithLiveQuery({ admin }: Site): Promise<number | undefined> {
  const metrics = await Promise.all(IDS.map(async (id) => (await fetch(`http://${admin(id)}/metrics`)).text()));
  return IDS.find((id) => /^metalraft_live_queries\S* 1$/m.test(metrics[id - 1] ?? ""));
}

/** nginx uses the members in turn. This makes the one that is not ready the next. */
async function aimAtUnready({ request }: Page, url: string): Promise<void> {
  const statuses: number[] = [];
  while (statuses.at(-IDS.length) !== 503) statuses.push((await request.post(`${url}/api/v1/queries/none`)).status());
}

/** Cuts off the leader, which also serves an open page. A visitor books during the election, and cancels after it. */
export async function visitWhileCutOff(site: Site, login?: Login): Promise<void> {
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const openPage = () => browser.newPage({ ignoreHTTPSErrors: true });
  const [watcher, visitor, latecomer] = [await openPage(), await openPage(), await openPage()];
  const booking = (page: Page) => page.getByRole("listitem").filter({ hasText: "During the cut" });
  const enter = async (page: Page, aim?: () => Promise<void>) => {
    page.setDefaultTimeout(TIMEOUT);
    await aim?.();
    await page.goto(site.url);
    if (login) {
      await page.getByRole("button", { name: "Sign in" }).waitFor();
      await aim?.();
      await login.signIn(page);
    }
    await page.getByText("Live", { exact: true }).waitFor();
  };
  await enter(watcher);
  const id = await vi.waitUntil(() => memberWithLiveQuery(site), TIMEOUT);
  await site.terminal.run(`node_modules/.bin/metalraft transfer ${id} --node ${site.admin(id)}`);

  site.network.cutOff(id);
  onTestFinished(() => site.network.heal());
  await Promise.all([login?.atCut(id), enter(visitor)]);
  await visitor.getByLabel("Name").fill("During the cut");
  await visitor.getByRole("button", { name: "Book" }).click();
  await booking(watcher).waitFor();

  const query = async () => (await site.call(id, "queries/overview", "")).text;
  await expect.poll(query, { timeout: TIMEOUT }).toContain("this member is not ready");
  expect((await site.call(id, "queries/overview?consistency=local", "")).text).not.toContain("not ready");
  await enter(latecomer, () => aimAtUnready(latecomer, site.url));
  await aimAtUnready(visitor, site.url);
  await booking(visitor).getByRole("button", { name: "Cancel" }).click();
  for (const page of [watcher, visitor, latecomer]) await booking(page).waitFor({ state: "detached" });

  site.network.heal();
  await expect.poll(query, { timeout: TIMEOUT }).not.toContain("not ready");
}
