// The application's own routes: the page, the login and the payment provider's webhook.
import { readFileSync } from "node:fs";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { SEATS } from "./machine.mjs";
import { OUTSIDE, SITES } from "./settings.mjs";

const pathOf = (name) => fileURLToPath(new URL(`page/${name}`, import.meta.url));
const define = { "globalThis.SETTINGS": JSON.stringify({ OUTSIDE, SEATS, SITES }) };
const script = buildSync({ entryPoints: [pathOf("page.mjs")], bundle: true, format: "esm", define, write: false });
const files = {
  "/": ["text/html", readFileSync(pathOf("index.html"))],
  "/page.css": ["text/css", readFileSync(pathOf("page.css"))],
  "/page.mjs": ["text/javascript", script.outputFiles[0].text],
};

// A stand-in for a login: it believes any name. A real one checks a password, and puts a session's secret into the cookie.
const cookieOf = (name) => `buyer=${encodeURIComponent(name.trim().slice(0, 40))}; HttpOnly; SameSite=Lax`;
export const buyerOf = ({ headers }) => decodeURIComponent(headers.get("cookie")?.match(/\bbuyer=([^;]*)/)?.[1] ?? "");

export async function serveSite(replica, request, response) {
  const { origin, pathname, searchParams } = new URL(request.url, `http://${request.headers.host}`);
  // The members allow each other's origins, and not "localhost".
  if (!SITES.includes(origin)) return response.writeHead(307, { location: SITES[replica.id - 1] }).end();
  if (files[pathname]) return response.writeHead(200, { "content-type": files[pathname][0] }).end(files[pathname][1]);
  if (pathname === "/login")
    return response.writeHead(303, { location: "/", "set-cookie": cookieOf(searchParams.get("name") ?? "") }).end();
  if (pathname !== `/webhook/${process.env.WEBHOOK_SECRET}`) return response.writeHead(404).end();
  const event = await json(request);
  // Without the key, the second delivery would find no hold, and the provider would refund a sold seat.
  const { status } = await replica.commands.paid(event.hold, { key: event.id });
  response.end(status);
}
