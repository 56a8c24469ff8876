/** One of three members. Arguments: the id, a directory, and the three addresses. It answers each line of its input with its URL. */

import { createInterface } from "node:readline";
import { startReplica } from "../../../host/index.js";
import { serveReplica } from "../../../host/server/index.js";
import { mailInSqlite } from "./mail.js";

const [id, data = "", ...addresses] = process.argv.slice(2);
const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
const replica = await startReplica(mailInSqlite(true), { id: Number(id), data, members });
const authorize = (request: Request) => Number(request.headers.get("reader"));
const { url } = await serveReplica(replica, { listen: "127.0.0.1:0", calls: true, authorize });
await replica.queries.latest(undefined, { caller: 1 });
for await (const _ of createInterface({ input: process.stdin })) process.stdout.write(`${url}\n`);
process.exit();
