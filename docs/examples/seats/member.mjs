// A member of the cluster. Its leader also mails the tickets.
import { setTimeout } from "node:timers/promises";
import { startReplica } from "metalraft";
import { serveReplica } from "metalraft/server";
import { seats } from "./machine.mjs";
import { MEMBERS, OUTSIDE, PRIVATE, PUBLIC, urlOf, WORKERS } from "./settings.mjs";

const id = Number(process.argv[2]);
const { ADMIN_TOKEN: adminToken, TOKEN: token } = process.env;
const replica = await startReplica(seats, { id, members: MEMBERS, data: `data/seats-${id}` });
const allowedOrigins = WORKERS.map(urlOf);
await serveReplica(replica, { listen: PUBLIC[id - 1], calls: ["hold", "map"], allowedOrigins, adminToken });
await serveReplica(replica, { listen: PRIVATE[id - 1], calls: ["paid"], token, adminToken });
for (const event of ["SIGINT", "SIGTERM", "disconnect"])
  process.on(event, () => replica.stop().then(() => process.exit()));

// The outbox. After a crash the next leader may send a mail again, so the receiver gets its id.
await replica.whileLeader(async (signal) => {
  console.log(`member ${id} leads. To see another take over: kill -9 ${process.pid}`);
  for await (const mail of replica.watch.nextMail(undefined, { signal })) {
    if (mail === undefined) continue;
    const send = () => fetch(`${urlOf(OUTSIDE)}/mail`, { method: "POST", body: JSON.stringify(mail), signal });
    while (!(await send().catch(() => undefined))?.ok) await setTimeout(1000, undefined, { signal });
    await replica.commands.mailed(mail.id, { signal, timeout: Number.POSITIVE_INFINITY });
  }
});
