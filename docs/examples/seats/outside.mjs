// Stand-ins for other companies: a payment provider that delivers each webhook to every member, and a mail service.
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { listen, OUTSIDE, SITES } from "./settings.mjs";

const mailed = new Set();

async function pay(hold) {
  const body = JSON.stringify({ id: `payment-${hold}`, hold });
  const deliver = async (site) => {
    const url = `${site}/webhook/${process.env.WEBHOOK_SECRET}`;
    const response = await fetch(url, { method: "POST", body, redirect: "error" });
    const outcome = await response.text();
    console.log(`webhook payment-${hold} to ${site}: ${outcome}`);
    if (!response.ok) throw new Error(outcome);
    return outcome;
  };
  return Promise.any(SITES.map(deliver));
}

function mail({ created, id, seats, to }) {
  const key = `${id}-${created}`;
  if (!mailed.has(key)) console.log(`mail to ${to}: your tickets for ${seats.join(", ")}`);
  mailed.add(key);
}

const server = createServer(async (request, response) => {
  response.setHeader("access-control-allow-origin", "*");
  try {
    response.end(await (request.url === "/pay" ? pay : mail)(await json(request)));
  } catch {
    response.writeHead(500).end();
  }
});
listen(server, OUTSIDE);
process.on("disconnect", () => process.exit());
