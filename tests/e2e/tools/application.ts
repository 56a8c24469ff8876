/** The application that runs under each tool. It is a text, because its imports resolve only beside the packed package. */

/** Exports `run`, which appends a line to the file `results`, and `start`. */
export const APPLICATION = `
import assert from "node:assert";
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "metalraft/client";
import { callHandler, defineMachine, startReplica } from "metalraft/replica";
import { startServer } from "metalraft/server";

const diary = defineMachine({
  name: "diary",
  initial: () => ({ days: new Map() }),
  commands: {
    add({ days }, day) {
      days.set(days.size + 1, new Date(day.getTime() + 1));
      return days.get(days.size);
    },
    refuse: () => assert.fail("no entry"),
  },
  queries: { days: ({ days }) => days },
});

export const start = () => startReplica(diary, { data: "data/1", timeout: 120_000 });

async function askAsClient(replica) {
  const server = createServer(callHandler(replica, { calls: ["days", "refuse"], authorize: () => true, exposeErrors: true }).node);
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = "http://127.0.0.1:" + server.address().port;
  globalThis.happyDOM?.setURL(url);
  const client = connect(url, { timeout: 120_000 });
  const refuse = () => client.commands.refuse(undefined, { key: "once" }).catch((e) => e.code + " " + e.message);
  // The retry gets the stored outcome.
  const seen = [await client.queries.days(), await refuse(), await refuse()];
  client.close();
  server.closeAllConnections();
  server.close();
  return seen;
}

export async function run() {
  const first = await start();
  const added = await first.commands.add(new Date(5));
  await first.stop();
  const second = await start();
  const [days, ...errors] = await askAsClient(second);
  await second.stop();
  const server = await startServer({ data: "data/server" });
  globalThis.happyDOM?.setURL(server.url);
  const { status } = await fetch(server.url + "/v1/kv/key", { method: "PUT", body: "value" });
  await server.stop();
  appendFileSync("results", [days.size, added.getTime(), days.get(1).getTime(), ...errors, status].join() + "\\n");
}
`;

/** The file `results` after this many runs in one directory. */
export function resultsAfter(runs: number): string {
  const error = "ERR_ASSERTION no entry";
  return Array.from({ length: runs }, (_, earlier) => `${earlier + 1},6,6,${error},${error},200\n`).join("");
}
