// The page has ten live queries, which share one connection. site.mjs bundles this file, and fills in the settings.
import { connect, RaftError } from "metalraft/client";

const PRICE = 24;
const { OUTSIDE, SEATS, SITES } = globalThis.SETTINGS;
const others = SITES.filter((site) => site !== location.origin).map((site) => `${site}/api`);
const client = connect(["/api", ...others], { credentials: "include", pauseWhenHidden: true, timeout: 15_000 });
const element = (id) => document.getElementById(id);

const [statuses, chosen] = [new Map(), new Set()];
let mine = { tickets: [] };
let [isBusy, isLive] = [false, false];

const say = (textContent, className = "") => Object.assign(element("message"), { textContent, className });

for (const seat of SEATS) {
  if (seat.slice(1) === "7") element("map").append(seat[0]);
  const button = element("map").appendChild(Object.assign(document.createElement("button"), { id: seat }));
  button.addEventListener("click", () => {
    say("");
    if (!chosen.delete(seat)) chosen.add(seat);
    draw();
  });
}

function drawSeat(seat, status) {
  if (!isBusy && status !== "free" && chosen.delete(seat)) say(`Seat ${seat} has just been taken.`, "error");
  const isChosen = chosen.has(seat) || mine.hold?.seats.includes(seat) === true;
  Object.assign(element(seat), {
    className: isChosen ? "chosen" : status,
    textContent: status === "sold" ? "×" : seat.slice(1),
    disabled: isBusy || mine.hold !== undefined || !mine.caller || status !== "free",
    ariaLabel: `Seat ${seat}, ${status}`,
    ariaPressed: isChosen,
  });
}

function draw() {
  for (const [seat, status] of statuses) drawSeat(seat, status);
  const seats = mine.hold?.seats ?? [...chosen];
  const total = `€${seats.length * PRICE}`;
  element("choice").textContent = seats.length > 0 ? `${seats.join(", ")} · ${total}` : `Choose seats, €${PRICE} each.`;
  element("submit").textContent = mine.hold ? `Pay ${total}` : "Hold seats";
  element("submit").disabled = isBusy || !isLive || seats.length === 0;
  element("connection").textContent = isLive ? "Live" : "Connecting… The map may be out of date.";
  document.body.classList.toggle("live", isLive);
}

async function holdOrPay() {
  if (!mine.hold) return client.commands.hold([...chosen]).then(() => chosen.clear());
  const request = { method: "POST", body: `${mine.hold.id}`, redirect: "error" };
  const response = await fetch(`${OUTSIDE}/pay`, request).catch(() => undefined);
  if (!response?.ok) throw new Error("The payment is not confirmed yet. Please try again.");
}

element("submit").addEventListener("click", async () => {
  isBusy = true;
  say("");
  draw();
  await holdOrPay().catch((error) => {
    const reason = error instanceof RaftError ? "The box office does not respond. Please try again." : error.message;
    say(error.issues?.[0].message ?? reason, "error");
  });
  isBusy = false;
  draw();
});

// Only for display: the cluster frees the seats, also if this page is closed.
setInterval(() => {
  const seconds = Math.max(0, Math.ceil((mine.hold?.until - Date.now()) / 1000));
  element("left").textContent = mine.hold ? `Held for you for ${seconds} s` : "";
}, 200);

function onConnection(isConnected) {
  isLive = isConnected;
  draw();
}

async function follow(name, input, show) {
  for await (const result of client.watch[name](input, { onConnection, timeout: Number.POSITIVE_INFINITY })) {
    show(result);
    draw();
  }
}

for (const letter of new Set(SEATS.map((seat) => seat[0])))
  void follow("row", letter, (row) => row.map(([seat, status]) => statuses.set(seat, status)));
void follow("free", undefined, (free) => element("count").replaceChildren(`${free} of ${SEATS.length} seats are free`));
follow("mine", undefined, (next) => {
  if (next.tickets.length > mine.tickets.length && mine.hold) say("Booked. Your tickets are in the mail.", "success");
  else if (mine.hold && !next.hold) say("Your hold has expired. Please choose again.", "error");
  mine = next;
  element("buyer").textContent = `Hello, ${mine.caller}`;
  element("tickets").textContent = `Your tickets: ${mine.tickets.join(", ") || "none yet"}`;
  element("order").hidden = false;
}).catch(() => element("login").removeAttribute("hidden"));
