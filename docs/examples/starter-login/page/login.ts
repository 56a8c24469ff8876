// The forms for signing in, signing up and resetting a password. Each button's value is a route of Better Auth.
// All tabs share one cookie, so they tell each other whatever they learn about its session.
type Session = { session: { id: string }; user: { id: string; email: string } } | null;
/** Says that a session is the current one, or that it is not. Without an id, nobody is signed in. */
type News = { id: string | undefined; isCurrent: boolean };

const token = new URLSearchParams(location.hash.slice(1)).get("reset") ?? undefined;
const say = (text: string) => document.getElementById("notice")?.replaceChildren(text);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const UNAVAILABLE = "The server is unavailable. Please try again.";
const MESSAGES: Record<string, string> = {
  INVALID_TOKEN: "This link is no longer valid. Go back, and ask for a new one.",
  // These are Better Auth's default limits.
  PASSWORD_TOO_SHORT: "The password must have at least 8 characters.",
  PASSWORD_TOO_LONG: "The password may have at most 128 characters.",
};
/** This outdates the session of every tab, so each asks the server again. */
const NEW_SESSION: News = { id: "unknown", isCurrent: true };

// A page shows "account" only once. Another session needs a reload, so that nothing of the earlier user remains.
let view: "connecting" | "sign-in" | "reset" | "account" = "connecting";
/** The session that this page was loaded with. */
let loaded: Session = null;
const accountClosed = new AbortController();
const tabs = new BroadcastChannel("login");
const received: News[] = [];
/** The routes at which a failed request may have taken effect. */
const unconfirmed = new Set<string>();

tabs.onmessage = ({ data }) => receive(data);
// A page that comes back from the browser's back/forward cache may have missed some news.
addEventListener("pageshow", ({ persisted }) => persisted && receive(NEW_SESSION));
addEventListener("hashchange", () => location.hash.startsWith("#reset=") && location.reload());

function showView(next: typeof view, notice = "") {
  view = next;
  for (const id of ["sign-in", "reset", "account"]) document.getElementById(id)?.toggleAttribute("hidden", id !== view);
  say(notice);
}

const outdates = ({ id, isCurrent }: News, session: Session) => (id === session?.session.id) !== isCurrent;

function announce(news: News) {
  tabs.postMessage(news);
  receive(news);
}

/** Removes an outdated user's data without waiting for the server, which may be unavailable. */
function receive(news: News) {
  received.push(news);
  if (view === "connecting" || view === "reset" || !outdates(news, loaded)) return;
  if (view === "account") {
    accountClosed.abort();
    for (const element of document.querySelectorAll("#account, #account ~ *")) element.remove();
    for (const form of document.forms) form.reset(); // The browser may have filled in the user's address.
    showView("sign-in", "You are signed out.");
  }
  if (!news.isCurrent || !news.id) return;
  showView("connecting", "Connecting…");
  void waitForSession().then(() => location.reload()); // During an outage, a reload would end on an error page.
}

/** Retries for six seconds while members fail. The proxy sends each attempt to the next member. */
async function request(route: string, body?: object, pause = 50): ReturnType<Response["json"]> {
  const post = body && { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`/api/auth/${route}`, { ...post, redirect: "error" }).catch(() => undefined);
  const result = await response?.json().catch(() => undefined);
  if (response?.ok && result !== undefined) return result;
  // Better Auth reports some failed writes with a status below 500.
  if (response && !response.ok && response.status < 500 && !result?.code?.startsWith("FAILED_TO_")) {
    const message = MESSAGES[result?.code] ?? result?.message?.replace(/^\[.*?] /, "") ?? UNAVAILABLE;
    throw Object.assign(new Error(message), { code: result?.code });
  }
  unconfirmed.add(route);
  if (pause > 5000) throw new Error(UNAVAILABLE);
  return sleep(pause).then(() => request(route, body, 2 * pause));
}

/** Asks the server who is signed in, and tells all tabs. This also renews the session. */
async function fetchSession(): Promise<Session> {
  const start = received.length;
  const session: Session = await request("get-session");
  if (received.slice(start).some((news) => outdates(news, session))) return fetchSession();
  announce({ id: session?.session.id, isCurrent: true });
  return session;
}

/** Like `fetchSession`, but outlasts an outage. */
export function waitForSession(): Promise<Session> {
  return fetchSession().catch(() => {
    if (view === "connecting") say("Connecting…");
    return sleep(2000).then(waitForSession);
  });
}

/** An attempt whose reply was lost may have created the account or used up the link, so that its retry is refused. */
function send(route: string, body: object) {
  return request(route, body).catch(async (error) => {
    if (!unconfirmed.has(route)) throw error;
    if (error.code === "INVALID_TOKEN")
      throw new Error("Your password may have changed already. Go back and sign in with it, or ask for a new link.");
    if (!error.code?.startsWith("USER_ALREADY_EXISTS")) throw error;
    return request("sign-in/email", body).catch((failure) => {
      if (failure.code !== "INVALID_EMAIL_OR_PASSWORD") throw failure;
      throw new Error("This address has an account. Please sign in, or reset your password.");
    });
  });
}

async function submit({ form, value: route }: HTMLButtonElement) {
  const result = await send(route, { name: "", token, ...Object.fromEntries(new FormData(form ?? undefined)) });
  history.replaceState(null, "", "/");
  if (result.token) return announce(NEW_SESSION);
  if (route !== "reset-password")
    return say(result.message ?? "Check your mail for a link that confirms your address.");
  await fetchSession().catch(console.warn); // The reset may have ended the session of other tabs.
  showView("sign-in", "Your password has changed. Please sign in.");
}

for (const form of document.querySelectorAll<HTMLFormElement>(".login"))
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.querySelector("[aria-disabled]")) return;
    const button = event.submitter as HTMLButtonElement;
    button.setAttribute("aria-disabled", "true");
    say("");
    await submit(button).catch((error) => say(error.message));
    button.removeAttribute("aria-disabled");
  };

/** With this header, `authorize` refuses a call if the cookie has become another user's without this tab knowing. */
export const loginHeaders = () => ({ "x-shown-user": loaded?.user.id });

/** Calls the listener when the page's user has left. Close your connections in it. */
export const onSignedOut = (listener: () => void) => accountClosed.signal.addEventListener("abort", listener);

/** Whether a call has failed because the page's user has left. */
export const isSignedOut = (error: { code?: unknown; status?: unknown }) =>
  accountClosed.signal.aborted || error.code === "signed-out" || error.status === 401;

/** Takes all tabs of this session to the sign-in form, or to the page of the user who has signed in meanwhile. */
export function showSignedOut(notice?: string) {
  if (view === "account") {
    announce({ id: loaded?.session.id, isCurrent: false });
    void waitForSession();
  }
  if (!notice) return;
  say(notice);
  history.replaceState({ notice }, ""); // This keeps the notice through a reload.
}

/** Returns the user who is signed in, or shows a form that reloads the page after the sign-in. */
export async function currentUser(): Promise<{ email: string } | undefined> {
  loaded = token ? null : await waitForSession();
  // Calls and live queries do not renew the session, because `authorize` cannot set a cookie.
  if (loaded) setInterval(() => fetchSession().catch(console.warn), 3_600_000);
  showView(loaded ? "account" : token ? "reset" : "sign-in", history.state?.notice);
  if (history.state?.notice) history.replaceState(null, "");
  // Better Auth comes back with this parameter if a link in a mail has failed, or a sign-in at an OAuth provider.
  const error = new URLSearchParams(location.search).get("error");
  if (error) say(/TOKEN/.test(error) ? "This link is no longer valid. Sign in to get a new one." : "Sign-in failed.");
  if (error) history.replaceState(null, "", "/");
  return loaded?.user;
}
