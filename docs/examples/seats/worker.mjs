// A web server without any state. It serves the page, and takes the payment provider's webhook.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { connect } from "metalraft/client";
import { listen, OUTSIDE, PRIVATE, PUBLIC, urlOf, WORKERS } from "./settings.mjs";

const address = WORKERS[Number(process.argv[2]) - 1];
/** @type {import("metalraft/client").Client<typeof import("./machine.mjs").seats>} */
const client = connect(PRIVATE.map(urlOf), { token: process.env.TOKEN });

const pathOf = (name) => fileURLToPath(new URL(`page/${name}`, import.meta.url));
const define = { "globalThis.URLS": JSON.stringify({ members: PUBLIC.map(urlOf), provider: urlOf(OUTSIDE) }) };
const [script] = buildSync({
  entryPoints: [pathOf("page.mjs")],
  bundle: true,
  format: "esm",
  define,
  write: false,
}).outputFiles;
const files = {
  "/": ["text/html", readFileSync(pathOf("index.html"), "utf8")],
  "/page.css": ["text/css", readFileSync(pathOf("page.css"), "utf8")],
  "/page.mjs": ["text/javascript", script.text],
};

async function respond(request, response) {
  // The members allow this origin, and not "localhost".
  if (request.headers.host !== address) return response.writeHead(307, { location: urlOf(address) }).end();
  const file = files[request.url];
  if (file) return response.writeHead(200, { "content-type": file[0] }).end(file[1]);
  if (request.url !== `/webhook/${process.env.WEBHOOK_SECRET}`) return response.writeHead(404).end();
  const event = await json(request);
  // Without the key, the second delivery would find no hold, and the provider would refund a sold seat.
  response.end(await client.commands.paid(event.hold, { key: event.id }));
}

const server = createServer((request, response) =>
  respond(request, response).catch((error) => response.writeHead(500).end(error.message)),
);
listen(server, address).on("listening", () => console.log(`open ${urlOf(address)}`));
process.on("disconnect", () => process.exit());
