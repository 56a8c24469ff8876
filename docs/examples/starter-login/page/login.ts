// The forms for signing in, signing up and resetting a password. Each button's value is a route of Better Auth.
const VIEWS = ["sign-in", "reset", "account"] as const;
const token = new URLSearchParams(location.hash.slice(1)).get("reset") ?? undefined;
const say = (text: string) => document.getElementById("notice")?.replaceChildren(text);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const MESSAGES: Record<string, string> = {
  INVALID_TOKEN: "This link is no longer valid. Go back, and ask for a new one.",
  // These are Better Auth's default limits.
  PASSWORD_TOO_SHORT: "The password must have at least 8 characters.",
  PASSWORD_TOO_LONG: "The password may have at most 128 characters.",
};
let shownUserId: string | undefined;
addEventListener("hashchange", () => location.hash.startsWith("#reset=") && location.reload());

function showView(view: (typeof VIEWS)[number], notice = "") {
  for (const id of VIEWS) document.getElementById(id)?.toggleAttribute("hidden", id !== view);
  say(notice);
}

/** Retries for six seconds while members fail. The proxy sends each attempt to the next member. */
async function request(route: string, body?: object, pause = 50): ReturnType<Response["json"]> {
  const post = body && { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`/api/auth/${route}`, { ...post, redirect: "error" }).catch(() => undefined);
  if (response?.ok) return response.json();
  if ((!response || response.status >= 500) && pause < 5000)
    return sleep(pause).then(() => request(route, body, 2 * pause));
  const error = await response?.json().catch(() => undefined);
  const message = MESSAGES[error?.code] ?? error?.message?.replace(/^\[.*?] /, "");
  throw new Error(message ?? "The server is unavailable. Please try again.");
}

async function submit({ form, value: route }: HTMLButtonElement) {
  const result = await request(route, { name: "", token, ...Object.fromEntries(new FormData(form ?? undefined)) });
  history.replaceState(null, "", "/");
  if (result.token) location.reload();
  else if (route === "reset-password") showView("sign-in", "Your password has changed. Please sign in.");
  else say(result.message ?? "Check your mail for a link that confirms your address.");
}

for (const form of document.querySelectorAll<HTMLFormElement>(".login"))
  form.onsubmit = async (event) => {
    event.preventDefault();
    const button = event.submitter as HTMLButtonElement;
    button.disabled = true;
    await submit(button).catch((error) => say(error.message));
    button.disabled = false;
  };

/** All tabs share one cookie. With this header, `authorize` refuses a call if another tab has changed the user. */
export const loginHeaders = () => ({ "x-shown-user": shownUserId });

/** Shows the form for signing in, or the page of the user who has signed in meanwhile. */
export async function showSignedOut() {
  showView("sign-in", "You are signed out.");
  const session = await request("get-session").catch(() => null);
  if (session && session.user.id !== shownUserId) location.reload();
}

/** Returns the user who is signed in, or shows a form that reloads the page after the sign-in. */
export async function currentUser(): Promise<{ email: string } | undefined> {
  const session = token ? null : await request("get-session").catch(() => say("Connecting…"));
  if (session === undefined) return sleep(2000).then(currentUser);
  // This route renews the session. Calls and live queries do not, because `authorize` cannot set a cookie.
  if (session) setInterval(() => request("get-session").catch(console.warn), 3_600_000);
  shownUserId = session?.user.id;
  showView(session ? "account" : token ? "reset" : "sign-in");
  // Better Auth comes back with this parameter if a link in a mail has failed, or a sign-in at an OAuth provider.
  const error = new URLSearchParams(location.search).get("error");
  if (error) say(/TOKEN/.test(error) ? "This link is no longer valid. Sign in to get a new one." : "Sign-in failed.");
  if (error) history.replaceState(null, "", "/");
  return session?.user;
}
