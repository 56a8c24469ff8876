/** The client of the previous release at a port of this one, and the other way round. */

import { expect, onTestFinished, test } from "vitest";
import * as client from "../../../host/client/replica/index.js";
import * as library from "../../../host/index.js";
import * as server from "../../../host/server/index.js";
import { RELEASES } from "./older.js";

const PRESENT = { ...library, ...server, connect: client.connect };
const PAIRS: [title: string, caller: typeof PRESENT, callee: typeof PRESENT][] = [];
for (const { load, name } of RELEASES) {
  const older = { ...(await load("")), ...(await load("server")), ...(await load("client/replica")) };
  PAIRS.push(
    [`this client calls ${name}`, PRESENT, older],
    [`the client of ${name} calls this release`, older, PRESENT],
  );
}

test.each(PAIRS)("%s, and its live queries resume at the other one's port", async (_, caller, callee) => {
  const serve = async ({ defineMachine, serveReplica, startReplica }: typeof PRESENT, count: number) => {
    const counter = defineMachine({
      name: "counter",
      initial: () => ({ count }),
      commands: {
        add(state, amount: number) {
          if (amount < 0) throw Object.assign(new Error("negative"), { code: "sign", expose: true });
          state.count += amount;
          return state.count;
        },
      },
      queries: { times: (state, factor: number) => state.count * factor, echo: (_state, value: unknown) => value },
    });
    const replica = await startReplica(counter);
    const served = await serveReplica(replica, { listen: "127.0.0.1:0", calls: true, token: "secret" });
    onTestFinished(async () => void (await Promise.all([served.stop(), replica.stop()])));
    return { served, counter };
  };
  const [first, second] = [await serve(callee, 0), await serve(caller, 100)];
  const urls = [first.served.url, second.served.url];
  const { close, commands, queries, watch } = caller.connect<typeof first.counter>(urls, { token: "secret" });
  onTestFinished(close);
  const watchers = [1, 2, 3].map((factor) => watch.times(factor));
  const next = () => Promise.all(watchers.map(async (watcher) => (await watcher.next()).value));
  const value = [new Map([["é", 2n ** 70n]]), new Set([0.5]), new Date(1), Uint8Array.of(1), undefined];

  expect(await next()).toEqual([0, 0, 0]);
  expect(await commands.add(5, { key: "k" })).toBe(5);
  expect(await commands.add(5, { key: "k" })).toBe(5);
  await expect(commands.add(-1)).rejects.toMatchObject({ message: "negative", code: "sign" });
  expect(await queries.echo(value)).toStrictEqual(value);
  expect(await next()).toEqual([5, 10, 15]);
  await expect(caller.connect(urls).watch["times"]?.(1).next()).rejects.toMatchObject({ status: 401 });
  await first.served.stop();
  expect(await next()).toEqual([100, 200, 300]);
});
