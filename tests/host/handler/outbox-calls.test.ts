/** An outbox holds the messages of all users, so `calls: true` leaves out its calls. */

import { describe, expect, it, onTestFinished } from "vitest";
import { connect } from "../../../host/client/replica/index.js";
import { defineMachine, type Replica, startReplica } from "../../../host/index.js";
import { ADAPTERS, type Adapter, mount } from "./adapters.js";

const machine = defineMachine({
  name: "mail",
  initial: () => new Map<string, { id: string }>(),
  commands: {
    reset: (mail, id: string) => void mail.set(id, { id }),
    sent: (mail, { id }: { id: string }) => void mail.delete(id),
    notSent() {},
  },
  // A query may have the name of a command.
  queries: { unsent: (mail) => [...mail.values()], sent: () => "a query" },
});

async function serve(adapter: Adapter, calls: true | string[]) {
  const replica = await startReplica(machine, { onNotice() {} });
  const send = await mount(adapter, replica as unknown as Replica, { calls });
  const client = connect<typeof machine>("/", { fetch: send });
  onTestFinished(() => {
    client.close();
    return replica.stop();
  });
  const untilAborted = (_: unknown, { signal }: { signal: AbortSignal }) =>
    new Promise<void>((_, reject) => signal.addEventListener("abort", reject));
  const openOutbox = () =>
    replica.outbox({ pending: "unsent", send: untilAborted, done: "sent", failed: "notSent", timeout: 50 });
  return { client, openOutbox, replica, send };
}

describe.each(ADAPTERS)("%s", (adapter) => {
  it("refuses them on every route, and serves the other calls", async () => {
    const { client, openOutbox, replica, send } = await serve(adapter, true);
    openOutbox();
    await client.commands.reset("ada");
    for (const route of ["queries/unsent", "watch/unsent", "commands/sent", "commands/notSent"])
      expect((await send(`/v1/${route}`, { method: "POST", body: '{"id":"ada"}' })).status, route).toBe(404);
    await expect(client.commands.sent({ id: "ada" })).rejects.toMatchObject({ status: 404 });
    await expect(client.watch.unsent().next()).rejects.toMatchObject({ status: 404 });
    expect([await client.queries.sent(), await replica.queries.unsent()]).toEqual(["a query", [{ id: "ada" }]]);
  });

  it("ends a live query that began before the outbox", async () => {
    const { client, openOutbox } = await serve(adapter, true);
    const live = client.watch.unsent();
    expect((await live.next()).value).toEqual([]);
    openOutbox();
    await client.commands.reset("ada");
    await expect(live.next()).rejects.toMatchObject({ status: 404 });
  });

  it("serves them if they are named", async () => {
    const { client, openOutbox } = await serve(adapter, ["unsent"]);
    openOutbox();
    expect(await client.queries.unsent()).toEqual([]);
  });
});
