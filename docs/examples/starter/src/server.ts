// One member of the cluster. It runs a replica of the machine, and serves the page and its calls.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import express from "express";
import { callHandler, startReplica } from "metalraft/replica";
import { serveReplica } from "metalraft/server";
import { machine, outboxCalls } from "./machine.ts";
import { watchReadiness } from "./readiness.ts";
import { settings, withVariables } from "./settings.ts";

// A closed pipe or a full disk for the log must not end the member.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
const log = (line: string) => console.log(`member ${settings.replica.id ?? 1}: ${line}`);
const replica = await startReplica(machine, {
  ...settings.replica,
  onNotice({ kind, message }) {
    const isRoutine = ["connected", "disconnected", "connect-failed"].includes(kind);
    if (settings.production || !isRoutine) log(`${kind}: ${withVariables(message.replace(/^member \d+: /, ""))}`);
  },
}).catch((error: unknown) => {
  // The members in the data directory differ from those in the settings. A stack trace would not help with that.
  if (!(error instanceof RangeError && /a cluster of|second cluster|has begun to join/.test(error.message)))
    throw error;
  console.error(`${withVariables(error.message)}.`);
  console.error("Each member needs its own ID and DATA. Without MEMBERS, it also needs its own ADDRESS.");
  process.exit(1);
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
const app = express();
// Shutdown waits for requests to your own routes. MetalRaft's calls and live queries fail over to another member.
const inFlight = new Set<express.Response>();
app.use((request, response, next) => {
  if (!request.path.startsWith("/api/v1/")) inFlight.add(response);
  response.once("close", () => inFlight.delete(response));
  next();
});
// Responds with 503 while this member is not ready, so that nginx or the page tries another. Put your own routes that
// use the replica below /api. Local queries need no quorum, and pass. Live queries share a stream, so none pass.
const unready = watchReadiness(replica);
app.use("/api", (request, response, next) => {
  if (!unready().aborted || request.query.consistency === "local") return next();
  response.status(503).json({ error: "not applied", message: "this member is not ready", definite: true });
});
app.use("/api", handler.node);
app.use(express.static(settings.page));
const server = app.listen(settings.http);
await once(server, "listening");

// Probes, metrics and administration have a private port. Keep it on localhost: it has no TLS.
const { adminToken, listen } = settings.admin;
const hasAdministrators = adminToken !== undefined || /^(127\.|localhost:|\[::1])/.test(listen);
const adminOptions = {
  ...settings.admin,
  admin: true, // On localhost, this needs no ADMIN_TOKEN, so never let a proxy publish the port.
  calls: hasAdministrators && (["waitingMessages", "retryMessages", "dropMessage"] as const),
  token: adminToken && crypto.randomUUID(), // Never shared, so only ADMIN_TOKEN can make these calls.
};
const admin = settings.development ? undefined : await serveReplica(replica, adminOptions);
if (settings.metrics) await serveReplica(replica, { listen: settings.metrics, admin: false });

async function stop() {
  server.close();
  for (const deadline = Date.now() + 5000; inFlight.size > 0 && Date.now() < deadline; ) {
    await sleep(20);
    server.closeIdleConnections();
  }
  void replica.stop();
}
// scripts/cluster.ts stops a member by disconnecting from it, because Windows has no SIGTERM.
for (const event of ["SIGINT", "SIGTERM", "disconnect"]) process.on(event, stop);
if (process.connected === false) void stop();
const note = settings.development ? "" : " (a new version takes effect only once all members have it)";
log(`serves version ${machine.version} at ${settings.url}${note}`);

await replica.stopped;
process.off("disconnect", stop);
server.close().closeAllConnections();
await admin?.stop();
