/** Runs the guide's recipe behind a login in the framework that the argument names, makes each kind of call, and prints what it got. */

// @ts-nocheck: it imports the built package

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "metalraft/client";
import { callHandler, defineMachine, startReplica } from "metalraft/replica";
import { z } from "zod";

const SECRET = "a secret of at least thirty-two characters";
const seats = defineMachine({
  name: "seats",
  caller: z.string(),
  initial: () => ({ holds: [] }),
  commands: { hold: (state, { seat }, { caller }) => state.holds.push(`${caller}: ${seat}`) },
  queries: { taken: (state) => state.holds, mine: () => "x".repeat(1 << 20) },
});
const replica = await startReplica(seats);
const recipe = new Function("app", "replica", "callHandler", readFileSync("recipe.js", "utf8"));
const mount = (app) => recipe(app, replica, callHandler);

async function portOf(server) {
  await once(server, "listening");
  return server.address().port;
}

// Each application has a login below the prefix, middleware that bans Eve, and a plugin that renews the cookie.

async function inExpress(parsersOf) {
  const { default: express } = await import("express");
  const { default: session } = await import("express-session");
  const app = express();
  app.use(...parsersOf(express), session({ secret: SECRET, resave: false, rolling: true, saveUninitialized: false }));
  app.use((request, response, next) => (request.session.user === "eve" ? response.sendStatus(451) : next()));
  mount(app);
  app.post("/api/:user/v1/sessions", (request, response) => {
    request.session.user = request.params.user;
    response.end();
  });
  return portOf(app.listen(0, "127.0.0.1"));
}

async function honoApp() {
  const app = new (await import("hono")).Hono();
  const { getCookie, setCookie } = await import("hono/cookie");
  app.use(async (c, next) => {
    c.set("user", getCookie(c, "user"));
    if (c.get("user") === "eve") return c.text("banned", 451);
    await next();
    setCookie(c, "user", c.get("user") ?? "");
  });
  mount(app);
  return app.post("/api/:user/v1/sessions", (c) => {
    c.set("user", c.req.param("user"));
    return c.text("");
  });
}

const FRAMEWORKS = {
  express: () => inExpress(() => []),
  "express.json": () => inExpress((express) => [express.json()]),
  "express.raw": () => inExpress((express) => [express.raw({ type: "*/*" })]),
  async fastify() {
    const app = (await import("fastify")).default();
    await app.register(import("@fastify/cookie"));
    await app.register(import("@fastify/session"), { secret: SECRET, cookie: { secure: false } });
    app.addHook("preHandler", async ({ session }, reply) => session.user === "eve" && reply.code(451).send());
    mount(app);
    app.post("/api/:user/v1/sessions", async ({ params, session }) => session.set("user", params.user));
    await app.listen({ host: "127.0.0.1", port: 0 });
    return app.server.address().port;
  },
  async hono() {
    const { serve } = await import("@hono/node-server");
    return portOf(serve({ fetch: (await honoApp()).fetch, hostname: "127.0.0.1", port: 0 }));
  },
  bun: async () => globalThis.Bun.serve({ fetch: (await honoApp()).fetch, hostname: "127.0.0.1", port: 0 }).port,
  deno: async () =>
    globalThis.Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (await honoApp()).fetch).addr.port,
};

const url = `http://127.0.0.1:${await FRAMEWORKS[process.argv[2]]()}/api`;
const post = (path, input, headers) =>
  fetch(`${url}/${path}`, {
    method: "POST",
    body: JSON.stringify(input),
    headers: { "content-type": "application/json", ...headers },
  });
async function logIn(user) {
  const response = await post(`${user}/v1/sessions`, {});
  await response.text();
  return { cookie: response.headers.get("set-cookie").split(";")[0] };
}
const [ada, bob, eve] = await Promise.all(["ada", "bob", "eve"].map(logIn));
const client = connect(url, { headers: ada });
const live = client.watch.taken();
const found = {
  before: (await live.next()).value,
  json: await (await post("v1/commands/hold", { seat: "größer" }, bob)).json(),
  first: (await live.next()).value,
  cbor: await client.commands.hold({ seat: "b" }),
  second: (await live.next()).value,
  large: (await client.queries.mine()).length,
  renewsCookie: (await post("v1/queries/taken", {}, ada)).headers.has("set-cookie"),
  stranger: (await post("v1/commands/hold", {})).status,
  banned: (await post("v1/commands/hold", {}, eve)).status,
  foreign: (await post("v1/commands/hold", {}, { ...ada, origin: "https://other.example" })).status,
  otherPath: (await post("v1/v1/commands/hold", {}, ada)).status,
};
client.close();
// A reader that leaves ends its live queries. Otherwise this program never ends.
while (replica.calls.stats().liveQueries > 0) await new Promise((resolve) => setTimeout(resolve, 10));
await replica.stop();
console.log(JSON.stringify(found));
process.exit(0);
