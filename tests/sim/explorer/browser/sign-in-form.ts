/** Signs in on the page of a cluster with users. */

import type { Locator, Page } from "playwright-core";

export interface SignInForm {
  readonly form: Locator;
  /** Signs in, as root unless stated. */
  signIn(password: string, name?: string): Promise<void>;
}

export function signInForm(page: Page): SignInForm {
  const form = page.getByRole("form", { name: "Sign in" });
  const signIn = async (password: string, name = "root") => {
    await form.getByLabel("User").fill(name);
    await form.getByLabel("Password").fill(password);
    await form.getByRole("button", { name: "Sign in" }).click();
  };
  return { form, signIn };
}

/** The browser reports each rejection: where a test wants some, they are no problems. */
export function forgetRefusals({ problems }: { readonly problems: string[] }, statuses = /40[13]/): void {
  problems.splice(0, problems.length, ...problems.filter((problem) => !statuses.test(problem)));
}
