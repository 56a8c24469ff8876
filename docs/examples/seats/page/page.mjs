// The page calls the members itself. worker.mjs bundles this file, and fills in the URLs.
import { connect, RaftError } from "metalraft/client";

const PRICE = 24;
const MAX_SEATS = 6;
const { members, provider } = globalThis.URLS;
const client = connect(members, { timeout: 15_000 });
const element = (id) => document.getElementById(id);

const chosen = new Set();
let map = new Map();
let hold;
let isBusy = false;
let isLive = false;

function say(text, className = "") {
  Object.assign(element("message"), { textContent: text, className });
  if (text) element("message").scrollIntoView({ block: "nearest" });
}

function addSeat(seat) {
  const button = Object.assign(document.createElement("button"), { id: seat, type: "button" });
  button.addEventListener("click", () => {
    say("");
    if (chosen.has(seat)) chosen.delete(seat);
    else if (chosen.size < MAX_SEATS) chosen.add(seat);
    else say("Choose at most six seats.", "error");
    draw();
  });
  if (seat.slice(1) === "7") element("map").append(seat[0]);
  return element("map").appendChild(button);
}

function drawSeat(seat, status, isLocked) {
  if (!isLocked && status !== "free" && chosen.delete(seat)) say(`Seat ${seat} has just been taken.`, "error");
  Object.assign(element(seat) ?? addSeat(seat), {
    className: chosen.has(seat) ? "chosen" : status,
    textContent: status === "sold" ? "×" : seat.slice(1),
    disabled: isLocked || status !== "free",
    ariaLabel: `Seat ${seat}, ${status}`,
    ariaPressed: chosen.has(seat),
  });
}

function draw() {
  const isLocked = isBusy || hold !== undefined;
  for (const [seat, status] of map) drawSeat(seat, status, isLocked);
  const total = `€${chosen.size * PRICE}`;
  const action = hold ? `Pay ${total}` : "Hold seats";
  element("count").textContent =
    `${[...map.values()].filter((status) => status === "free").length} of ${map.size} seats are free`;
  element("choice").textContent =
    chosen.size > 0 ? `${[...chosen].join(", ")} · ${total}` : `Choose up to six, at €${PRICE} each.`;
  element("email").disabled = isLocked;
  element("timer").hidden = !hold;
  Object.assign(element("submit"), {
    textContent: isBusy ? "One moment…" : action,
    disabled: isBusy || !isLive || chosen.size === 0,
  });
}

function onConnection(isConnected) {
  isLive = isConnected;
  document.body.classList.toggle("live", isLive);
  element("connection").textContent = isLive ? "Live" : "Reconnecting… The map may be out of date.";
  draw();
}

function endHold(outcome) {
  if (outcome === "sold")
    say(`Booked: ${[...chosen].join(", ")}. The tickets go to ${element("email").value}.`, "success");
  else say("Your hold has expired. Please choose again.", "error");
  hold = undefined;
  chosen.clear();
  draw();
}

// Only for display: the cluster frees the seats, also if this page is closed.
function countDown() {
  if (!hold) return;
  const left = Math.max(0, hold.until - Date.now());
  element("left").textContent = `Held for you for ${Math.ceil(left / 1000)} s`;
  element("bar").value = left / hold.ms;
  if (left === 0 && !isBusy) endHold("expired");
}

async function holdSeats() {
  const { id, ms } = await client.commands.hold({ seats: [...chosen], email: element("email").value });
  hold = { id, ms, until: Date.now() + ms };
  countDown();
}

async function pay() {
  const body = JSON.stringify({ hold: hold.id });
  const response = await fetch(`${provider}/pay`, { method: "POST", body }).catch(() => undefined);
  if (!response?.ok) throw new Error("The payment is not confirmed yet. Please try again.");
  endHold(await response.text());
}

document.querySelector("form").addEventListener("submit", async (event) => {
  event.preventDefault();
  isBusy = true;
  say("");
  draw();
  await (hold ? pay() : holdSeats()).catch((error) => {
    const reason = error instanceof RaftError ? "The box office does not respond. Please try again." : error.message;
    say(error.issues?.[0].message ?? reason, "error");
  });
  isBusy = false;
  draw();
});
setInterval(countDown, 100);

for await (map of client.watch.map(undefined, { onConnection, timeout: Number.POSITIVE_INFINITY })) draw();
