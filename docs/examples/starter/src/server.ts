// One member of the cluster. It runs a replica of the machine, and serves the page and its calls.
import { once } from "node:events";
import express from "express";
import { callHandler, startReplica } from "metalraft/replica";
import { serveReplica } from "metalraft/server";
import { machine, outboxCalls } from "./machine.ts";
import { settings } from "./settings.ts";

const log = (line: string) => console.log(`member ${settings.replica.id ?? 1}: ${line}`);
const replica = await startReplica(machine, {
  ...settings.replica,
  onNotice({ kind, message }) {
    const isRoutine = ["connected", "disconnected", "connect-failed"].includes(kind);
    if (settings.production || !isRoutine) log(`${kind}: ${message.replace(/^member \d+: /, "")}`);
  },
});
replica.on("leader", ({ isLeader }) => isLeader && log(`is the leader (process ${process.pid})`));

// The leader sends each message at least once. A crash can repeat one, so the receiver should ignore repeated keys.
replica.outbox({
  ...outboxCalls,
  async send({ id, created, text }, { signal }) {
    const body = JSON.stringify({ key: `${created}-${id}`, text }); // After a restore, ids alone would repeat.
    if (!settings.webhook && settings.production) throw new Error("WEBHOOK is not set, so the message has to wait");
    if (!settings.webhook) return log(`no WEBHOOK is set for ${body}`);
    const headers = { "content-type": "application/json" };
    const response = await fetch(settings.webhook, { method: "POST", headers, body, signal, redirect: "error" });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`the webhook responded with status ${response.status}`);
  },
});

const handler = callHandler(replica, {
  prefix: "/api",
  // Browsers can call only these. Keep the outbox's calls out of this list.
  calls: ["overview", "book", "cancel"],
  // Your login goes here: check the request's session, and return undefined to refuse it. For now, anyone may call.
  authorize: (_request) => true,
});
const app = express().use("/api", handler.node).use(express.static(settings.page));
const server = app.listen(settings.http);
await once(server, "listening");
// Probes, metrics and administration have a private port.
const admin = settings.development ? undefined : await serveReplica(replica, settings.admin);

function stop() {
  server.close();
  void replica.stop();
}
// scripts/cluster.ts stops a member by disconnecting from it, because Windows has no SIGTERM.
for (const event of ["SIGINT", "SIGTERM", "disconnect"]) process.on(event, stop);
if (process.connected === false) stop();
log(`serves version ${machine.version} at ${settings.url}`);

await replica.stopped;
process.off("disconnect", stop);
server.close().closeAllConnections();
await admin?.stop();
