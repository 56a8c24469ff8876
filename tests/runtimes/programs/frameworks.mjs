/** Mounts `callHandler` below /api in the framework that the argument names, makes each kind of call, and prints what it got. */

// @ts-nocheck: it imports the built package

import { once } from "node:events";
import { connect } from "metalraft/client";
import { callHandler, defineMachine, startReplica } from "metalraft/replica";
import { z } from "zod";

const notes = defineMachine({
  name: "notes",
  caller: z.object({ user: z.string() }),
  initial: () => ({ notes: [] }),
  commands: { write: (state, { text }, { caller }) => state.notes.push(`${caller.user}: ${text}`) },
  queries: { notes: (state) => state.notes, large: () => "x".repeat(1 << 20) },
});
const replica = await startReplica(notes);
const handler = callHandler(replica, {
  calls: true,
  authorize: ({ headers }) => headers.has("cookie") && { user: headers.get("cookie") },
});

async function portOf(server) {
  await once(server, "listening");
  return server.address().port;
}

async function inExpress(parsersOf) {
  const { default: express } = await import("express");
  const app = express().use([...parsersOf(express), (_request, _response, next) => next()]);
  app.use("/api", handler.node);
  app.get("/api/own", (_, response) => response.send("own"));
  return portOf(app.listen(0, "127.0.0.1"));
}

async function honoApp() {
  const { Hono } = await import("hono");
  return new Hono().get("/api/own", (c) => c.text("own")).all("/api/*", (c) => handler(c.req.raw));
}

const FRAMEWORKS = {
  express: () => inExpress(() => []),
  "express.json": () => inExpress((express) => [express.json()]),
  "express.raw": () => inExpress((express) => [express.raw({ type: "*/*" })]),
  async fastify() {
    const app = (await import("fastify")).default();
    app.get("/api/own", async () => "own");
    app.all("/api/*", { onRequest: (request, reply) => handler.node(request.raw, reply.hijack().raw) }, () => {});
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
  fetch(`${url}/v1/${path}`, {
    method: "POST",
    body: JSON.stringify(input),
    headers: { "content-type": "application/json", ...headers },
  });
const client = connect(url, {
  fetch: (to, init) => fetch(to, { ...init, headers: { ...init.headers, cookie: "ada" } }),
});
const live = client.watch.notes();
const found = {
  before: (await live.next()).value,
  json: await (await post("commands/write", { text: "größer" }, { cookie: "bob" })).json(),
  first: (await live.next()).value,
  cbor: await client.commands.write({ text: "b" }),
  second: (await live.next()).value,
  large: (await client.queries.large()).length,
  stranger: (await post("commands/write", {})).status,
  foreign: (await post("commands/write", {}, { cookie: "ada", origin: "https://other.example" })).status,
  own: await (await fetch(`${url}/own`)).text(),
};
client.close();
// A reader that leaves ends its live queries. Otherwise this program never ends.
while (replica.calls.stats().liveQueries > 0) await new Promise((resolve) => setTimeout(resolve, 10));
await replica.stop();
console.log(JSON.stringify(found));
process.exit(0);
