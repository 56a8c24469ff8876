// The page's script. When a member fails, the client resumes the live query, and no command takes effect twice.
import { connect } from "metalraft/client";
import type { Booking, machine } from "../src/machine.ts";

const client = connect<typeof machine>("/api", { pauseWhenHidden: true });
const form = document.getElementById("book") as HTMLFormElement;

// Both functions insert strings as text, never as HTML.
const show = (id: string, ...content: (Node | string)[]) => document.getElementById(id)?.replaceChildren(...content);
const element = (tag: string, textContent = "") => Object.assign(document.createElement(tag), { textContent });

function attempt(action: () => Promise<unknown>) {
  show("error");
  return action().catch((error) => show("error", error.issues?.[0]?.message ?? error.message));
}

function button(label: string, action: () => Promise<unknown>) {
  return Object.assign(element("button", label), { onclick: () => attempt(action) });
}

function row({ id, name, seats }: Booking) {
  const item = element("li");
  item.append(element("span", `${name}, party of ${seats}`));
  item.append(button("Cancel", () => client.commands.cancel({ id })));
  return item;
}

form.onsubmit = async (event) => {
  event.preventDefault();
  const fields = new FormData(form);
  const booking = { name: String(fields.get("name")), seats: Number(fields.get("seats")) };
  event.submitter?.setAttribute("disabled", ""); // A second click would be a second booking.
  await attempt(() => client.commands.book(booking).then(() => form.reset()));
  event.submitter?.removeAttribute("disabled");
};

await attempt(async () => {
  const onConnection = (isConnected: boolean) => show("connection", isConnected ? "Live" : "Reconnecting…");
  for await (const { bookings, free } of client.watch.overview(undefined, { onConnection, timeout: Infinity })) {
    show("free", `Free seats: ${free}`);
    show("bookings", ...bookings.map(row));
  }
});
show("connection", "Offline: reload the page");
