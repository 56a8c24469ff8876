// A member of the cluster. One port has its page, its webhook and its calls. The leader also mails the tickets.
import { createServer } from "node:http";
import { callHandler, startReplica } from "metalraft";
import { seats } from "./machine.mjs";
import { listen, MEMBERS, OUTSIDE, SITES } from "./settings.mjs";
import { buyerOf, serveSite } from "./site.mjs";

const id = Number(process.argv[2]);
const replica = await startReplica(seats, { id, members: MEMBERS, data: `data/box-office-${id}` });
const handler = callHandler(replica, {
  calls: ["row", "free", "hold", "mine"],
  prefix: "/api",
  // The map is public. It has no caller, so all visitors share its results.
  authorize: (request, { name }) => name === "row" || name === "free" || buyerOf(request),
  // A page goes on at another member when its own is lost.
  allowedOrigins: SITES,
});
const server = createServer((request, response) =>
  handler.node(request, response, () =>
    serveSite(replica, request, response).catch(() => response.writeHead(500).end()),
  ),
);
listen(server, SITES[id - 1]).on("listening", () => console.log(`open ${SITES[id - 1]}`));
for (const event of ["SIGINT", "SIGTERM", "disconnect"])
  process.on(event, () => replica.stop().then(() => process.exit()));

replica.on("leader", ({ isLeader }) => {
  if (isLeader) console.log(`member ${id} leads. To see another take over: kill -9 ${process.pid}`);
});

// After a crash the next leader may send a mail again, so the receiver drops duplicates by id and creation time.
replica.outbox({
  pending: "unsent",
  async send(mail, { signal }) {
    const body = JSON.stringify(mail);
    const response = await fetch(`${OUTSIDE}/mail`, { method: "POST", body, signal, redirect: "error" });
    if (!response.ok) throw new Error(`status ${response.status}`);
  },
  done: "mailed",
  failed: "notMailed",
});
