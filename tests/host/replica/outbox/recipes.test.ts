/** The recipes of docs/guide/applications.md, as printed. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { defineDurableMachine, sqliteStore } from "../../../../host/index.js";
import { snippet } from "../../../e2e/guide/snippets.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { VirtualCluster } from "../virtual-cluster.js";
import { NAMES } from "./post-office.js";

interface Recipes {
  commands: Record<"post" | "sent" | "notSent", (db: Database, input: object) => void>;
  queries: { unsent(db: Database, input: object): { id: number; body: string }[] };
}

it("the guide's send does not take a redirect to a login page for success", async () => {
  const server = createServer(({ url }, response) =>
    response.writeHead(url === "/" ? 200 : 302, { location: "/" }).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const source = `${snippet("applications", "async function sendTicket")} return sendTicket({ id: 1 }, {});`;
  const sendTo = (path: string) => new Function("replica", "MAIL_URL", source)({ outbox() {} }, origin + path);
  await sendTo("/");
  await expect(sendTo("/mail")).rejects.toThrow();
});

it("the guide's outbox backs off, gives up, and keeps each receiver's order", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const recipes: Recipes = new Function(`${snippet("applications", "scheduleOldest")} return { commands, queries };`)();
  const machine = defineDurableMachine({
    name: "mail",
    ...sqliteStore(openDatabase),
    atomic: true,
    initial: (db) => db.exec(snippet("applications", "CREATE TABLE mail")),
    commands: recipes.commands,
    queries: { ...recipes.queries, undelivered: (db) => db.prepare("SELECT * FROM undelivered").all() },
  });
  const directory = temporaryDirectory();
  const cluster = new VirtualCluster(1);
  const [replica] = await cluster.startAll(machine, () => ({ directory: async () => directory }));
  const tried: string[] = [];
  for (const body of ["a1", "a2", "b1", "b2"]) await cluster.settle(replica.commands.post({ receiver: body[0], body }));
  replica.outbox({ ...NAMES, send: ({ body }) => tried.push(body) && body === "a1" && Promise.reject("refused") });
  await cluster.sleep(12_000);
  expect(tried.splice(0)).toEqual(["a1", "b1", "b2", "a1", "a1", "a1"]);
  for (let attempts = 4; attempts < 135; attempts++) {
    cluster.setTimeOfDay(Date.now() + 300_000);
    await cluster.sleep(1500);
  }
  expect(tried).toEqual([...Array(131).fill("a1"), "a2"]);
  await cluster.settle(replica.commands.sent({ id: 1 }));
  await cluster.settle(replica.commands.notSent({ id: 1, error: "again" }));
  expect(await cluster.settle(replica.queries.undelivered())).toEqual([
    { receiver: "a", body: "a1", error: "refused" },
  ]);
});
