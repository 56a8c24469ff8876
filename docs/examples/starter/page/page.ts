// The page's script. When a member fails, the client resumes the live query, and no command takes effect twice.
import { connect, NotAppliedError, OutcomeUnknownError } from "metalraft/client";
import type { Booking, machine } from "../src/machine.ts";

const client = connect<typeof machine>("/api", { pauseWhenHidden: true });
const form = document.getElementById("book") as HTMLFormElement;
const list = document.getElementById("bookings") as HTMLElement;

// Both functions insert strings as text, never as HTML.
const show = (id: string, ...content: (Node | string)[]) => document.getElementById(id)?.replaceChildren(...content);
const element = (tag: string, textContent = "") => Object.assign(document.createElement(tag), { textContent });

const UNAVAILABLE = "The server is unavailable, so nothing has changed. Please try again later.";
const UNCONFIRMED = "The server has not confirmed your change. Please check the list before you try again.";

function messageOf(error: Error & { issues?: { message: string }[] }) {
  if (error instanceof NotAppliedError) return UNAVAILABLE;
  if (error instanceof OutcomeUnknownError) return UNCONFIRMED;
  return error.issues?.[0]?.message ?? error.message;
}

/** Runs an action of the user. Its error stays on the page until the next action. */
function attempt(action: () => Promise<unknown>) {
  show("error");
  return action().catch((error) => show("error", messageOf(error)));
}

const onConnection = (isConnected: boolean) => show("connection", isConnected ? "Live" : "Reconnecting…");

function button(label: string, action: () => Promise<unknown>) {
  // By the second click of a double-click, another row may have moved under the pointer.
  const onclick = ({ detail }: MouseEvent) => (detail > 1 ? undefined : attempt(action));
  return Object.assign(element("button", label), { onclick });
}

function row({ id, name, seats }: Booking) {
  const item = element("li");
  item.append(element("span", `${name}, party of ${seats}`));
  item.append(button("Cancel", () => client.commands.cancel({ id })));
  return item;
}

/** Replaces only the rows that have changed, so that a button keeps the focus, and a click is not interrupted. */
function showBookings(bookings: Booking[]) {
  const ids = new Set(bookings.map(({ id }) => `booking-${id}`));
  for (const old of Array.from(list.children)) if (!ids.has(old.id)) old.remove();
  for (const [at, booking] of bookings.entries()) {
    const [id, data] = [`booking-${booking.id}`, JSON.stringify(booking)];
    const old = document.getElementById(id);
    if (old === list.children[at] && old.dataset.booking === data) continue;
    const focused = Array.from(old?.querySelectorAll("button") ?? []).findIndex((each) => each.matches(":focus"));
    const item = Object.assign(row(booking), { id });
    item.dataset.booking = data;
    old?.remove();
    list.insertBefore(item, list.children.item(at)).querySelectorAll("button")[focused]?.focus();
  }
}

function readForm() {
  const fields = new FormData(form);
  return { name: String(fields.get("name")), seats: Number(fields.get("seats")) };
}

form.onsubmit = async (event) => {
  event.preventDefault();
  if (form.querySelector("[aria-disabled]")) return; // A second click would be a second booking.
  event.submitter?.setAttribute("aria-disabled", "true"); // With `disabled`, the button would lose the focus.
  await attempt(async () => {
    const booking = readForm();
    await client.commands.book(booking);
    // The user may have begun to type the next booking.
    if (JSON.stringify(readForm()) === JSON.stringify(booking)) form.reset();
  });
  event.submitter?.removeAttribute("aria-disabled");
};

await attempt(async () => {
  for await (const { bookings, free } of client.watch.overview(undefined, { onConnection, timeout: Infinity })) {
    show("free", `Free seats: ${free}`);
    showBookings(bookings);
  }
});
show("connection", "Offline: reload the page");
