/** The page of `metalraft machine serve`. One request at a time waits for the next overview, so live values need one connection. */

import type { Call } from "../../../wasm-machine/schema.js";
import type { MemberView, Overview } from "../overview.js";
import { element, resultView, titleOf } from "./elements.js";
import { callForm } from "./forms.js";

const TOKEN_KEY = "metalraft-token";
/** The pause between two overviews, and after a failure, in ms. */
const PAUSE_MS = 100;
const RETRY_MS = 1500;
/** The longest wait for a response, in ms. A phone that wakes up may hold a dead connection. */
const TIMEOUT_MS = 15_000;

const byId = (id: string) => document.getElementById(id) as HTMLElement;
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** The data from which each part was last made. A part is replaced only when it changes, so that input and scrolling stay. */
const shown = new Map<string, string>();

class RefusalError extends Error {}
class LoginError extends RefusalError {}

async function request(path: string, body?: unknown): Promise<unknown> {
  const token = localStorage.getItem(TOKEN_KEY);
  const response = await fetch(path, {
    headers: { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) },
    signal: AbortSignal.timeout(TIMEOUT_MS),
    ...(body !== undefined && { method: "POST", body: JSON.stringify(body) }),
  });
  const reply = await response.json();
  if (response.ok) return reply;
  throw response.status === 401 ? new LoginError("The token is wrong.") : new RefusalError(reply.message);
}

async function send({ kind, name }: Call, input: unknown): Promise<unknown> {
  try {
    return Object(await request(`v1/${kind === "command" ? "commands" : "queries"}/${name}`, input)).result;
  } catch (error) {
    if (error instanceof RefusalError) throw error;
    throw new Error(`No response.${kind === "command" ? " The command may or may not have taken effect." : ""}`);
  }
}

function fill<Item>(id: string, items: readonly Item[], view: (item: Item) => Node): void {
  const data = JSON.stringify(items);
  if (shown.get(id) === data) return;
  shown.set(id, data);
  byId(id).replaceChildren(...items.map(view));
  (byId(id).parentElement as HTMLElement).hidden = items.length === 0;
}

function valueView({ call, error, result }: Overview["values"][number]): Node {
  const view = error === undefined ? resultView(call, result) : element("p", { className: "bad" }, error);
  return element("article", { className: "card" }, element("h3", {}, titleOf(call.name)), view);
}

function memberView({ address, id, responds, role }: MemberView): Node {
  const name = element(
    "div",
    {},
    element("strong", {}, `Member ${id}`),
    element("span", { className: "muted" }, address),
  );
  return element(
    "li",
    {},
    name,
    element("span", { className: `pill ${responds ? role : "bad"}` }, responds ? titleOf(role) : "No response"),
  );
}

function showHealth(health: "Live" | "Waiting" | "Offline" | "Locked", problem = ""): void {
  Object.assign(byId("health"), { textContent: health, className: `pill ${health === "Live" ? "good" : "bad"}` });
  Object.assign(byId("problem"), { textContent: problem, hidden: problem === "" });
  byId("login").hidden = health !== "Locked";
  document.body.classList.toggle("stale", health !== "Live");
}

function show({ forms, members, name, unreadyReason, values, version, warning }: Overview): void {
  document.title = titleOf(name);
  byId("name").textContent = titleOf(name);
  byId("version").textContent = `version ${version}`;
  if (unreadyReason === undefined) showHealth("Live", warning && `Warning: ${warning}.`);
  else showHealth("Waiting", `The values may be old: ${unreadyReason}.`);
  fill("values", values, valueView);
  const formsOf = (kind: Call["kind"]) => forms.filter((call) => call.kind === kind);
  fill("commands", formsOf("command"), (call) => callForm(call, send));
  fill("queries", formsOf("query"), (call) => callForm(call, send));
  fill("members", members, memberView);
  document.querySelector("main")?.removeAttribute("hidden");
}

async function logIn(problem: string): Promise<void> {
  const form = byId("login") as HTMLFormElement;
  showHealth("Locked", localStorage.getItem(TOKEN_KEY) === null ? "" : problem);
  await new Promise((resolve) => {
    form.onsubmit = (event) => resolve(event.preventDefault());
  });
  // A header takes only these characters, and so does a token.
  localStorage.setItem(
    TOKEN_KEY,
    String(new FormData(form).get("token"))
      .trim()
      .replace(/[^ -~]/g, "?"),
  );
  form.reset();
}

// The URL that `machine serve` prints carries the token. It does not stay in the address bar.
const linkedToken = /^#token=(\w+)$/.exec(location.hash)?.[1];
if (linkedToken !== undefined) {
  localStorage.setItem(TOKEN_KEY, linkedToken);
  history.replaceState(null, "", location.pathname);
}

for (let after = ""; ; ) {
  try {
    const overview = (await request(`v1/overview${after}`)) as Overview;
    show(overview);
    after = `?after=${overview.applied}`;
    await pause(PAUSE_MS);
  } catch (error) {
    after = "";
    if (error instanceof LoginError) await logIn(error.message);
    else {
      showHealth(
        "Offline",
        error instanceof RefusalError ? error.message : "The server does not respond. Trying again…",
      );
      await pause(RETRY_MS);
    }
  }
}
