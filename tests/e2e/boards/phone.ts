/** The page of `metalraft machine serve`, in Chromium at the width of a phone. */

import { chromium } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";

const VIEWPORT = { width: 360, height: 740 };
/** A bound on hanging, in ms. */
const TIMEOUT_MS = 120_000;

/** Opens the page, and logs in: with a wrong token, with the right one, and by a link. */
export async function openPhone(url: string, token: string) {
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: VIEWPORT, isMobile: true });
  const logIn = async (text: string) => {
    await page.getByLabel("Token").fill(text);
    await page.getByRole("button", { name: "Log in" }).click();
  };
  page.setDefaultTimeout(TIMEOUT_MS);
  await page.goto(url);
  await logIn("wrong");
  await page.getByText("The token is wrong.").waitFor();
  await logIn(token);
  await page.getByText("Live", { exact: true }).waitFor();
  await page.evaluate("localStorage.clear()");
  await page.goto("about:blank");
  await page.goto(`${url}/#token=${token}`);
  await page.getByText("Live", { exact: true }).waitFor();
  expect(page.url()).toBe(`${url}/`);
  return {
    page,
    /** Fills in the form of a call that may be repeated, and sends it until its output has a text. */
    async call(name: string, fields: Readonly<Record<string, string>>, expected: string): Promise<void> {
      const form = page.getByRole("form", { name, exact: true });
      if (!(await form.isVisible())) await page.locator("summary strong").getByText(name, { exact: true }).click();
      for (const [label, value] of Object.entries(fields)) {
        const control = form.getByLabel(label);
        const isChoice = await control.evaluate(({ tagName }) => tagName === "SELECT");
        await (isChoice ? control.selectOption({ label: value }) : control.fill(value));
      }
      const send = async () => {
        await form.getByRole("button").click();
        return form.locator("output:not(:empty)").textContent();
      };
      await expect.poll(send, { timeout: TIMEOUT_MS }).toContain(expected);
    },
    /** Waits for a live value. Nothing may be wider than the phone. */
    async shows(name: string, value: string): Promise<void> {
      await page.locator("article", { hasText: name }).getByText(value, { exact: true }).waitFor();
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(VIEWPORT.width);
    },
  };
}
