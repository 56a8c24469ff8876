/** Generated failures of `metalraft import`, one after another, as a client of the target sees them. */

import { expect, onTestFinished, test } from "vitest";
import { startServer } from "../../../host/server/start-server.js";
import { Random } from "../../../sim/base/random.js";
import { byExtent } from "../../support/extent.js";
import { CliProcess } from "../../support/processes/harness.js";
import { untilTestEnds } from "../../support/processes/lifetime.js";
import { Relay } from "./relay.js";

interface Server {
  readonly url: string;
}

interface Entry {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
  readonly create_revision: string;
}

async function server(): Promise<Server> {
  const started = await startServer();
  onTestFinished(() => started.stop());
  return started;
}

async function call({ url }: Server, method: string, request: object) {
  const response = await fetch(`${url}/v3/${method}`, { method: "POST", body: JSON.stringify(request) });
  expect(response.status).toBe(200);
  return response.json();
}

async function contentsOf(from: Server) {
  const { header, kvs = [] }: { header: { revision: string }; kvs?: Entry[] } = await call(from, "kv/range", {
    key: btoa("\0"),
    range_end: btoa("\0"),
  });
  const byAge = kvs.toSorted((a, b) => Number(a.create_revision) - Number(b.create_revision));
  return {
    revision: Number(header.revision),
    oldest: Number(byAge[0]?.create_revision ?? Number.POSITIVE_INFINITY),
    keys: kvs.map(({ key, lease, value }) => `${atob(key)} ${value} ${lease}`),
    queue: byAge.map(({ key }) => atob(key)).filter((key) => key.startsWith("lock/")),
  };
}

test.each(byExtent({ quick: [1], all: [1, 2, 3, 4, 5] }))("an import is whole or fails (seed %i)", async (seed) => {
  const random = new Random(seed);
  const source = await server();
  for (let batch = 0; batch < 3; batch++) {
    const put = (_: unknown, at: number) => ({ request_put: { key: btoa(`${batch}/${at}`), value: btoa(`${at}`) } });
    await call(source, "kv/txn", { success: Array.from({ length: 100 }, put) });
  }
  for (let count = 0; count < 20; count++) {
    const ID = random.between(1, 2 ** 30);
    await call(source, "lease/grant", { ID, TTL: 600 });
    await call(source, "kv/put", { key: btoa(`lock/${ID.toString(16)}`), lease: ID });
  }
  const original = await contentsOf(source);

  /** Imports, and fails once the traffic with the target has reached a number of bytes. */
  async function run(target: Server, failAt = Number.POSITIVE_INFINITY) {
    const relayTo = ({ url }: Server) => Relay.start(Number(new URL(url).port), untilTestEnds);
    const [from, to] = [await relayTo(source), await relayTo(target)];
    const command = new CliProcess(["import", `http://${from.address}`, "--overwrite", "--node", to.address]);
    const failure = random.pick(["SIGKILL", "SIGINT", from, to] as const);
    to.onTraffic = (bytes) => {
      if (bytes < failAt) return;
      to.onTraffic = () => undefined;
      if (typeof failure === "string") command.kill(failure);
      else failure.reset();
    };
    const { code } = await command.ended;
    const { keys, oldest, queue } = await contentsOf(target);
    // Fencing tokens must keep rising, the lock must keep its order, and no key may be wrong.
    expect(oldest).toBeGreaterThan(original.revision);
    expect(queue).toEqual(original.queue.slice(0, queue.length));
    expect(original.keys).toEqual(expect.arrayContaining(keys));
    if (code === 0) expect(keys).toEqual(original.keys);
    return { bytes: to.bytes, code };
  }

  const { bytes } = await run(await server());
  const target = await server();
  const moments = Array.from({ length: 5 }, () => random.below(bytes)).sort((a, b) => a - b);
  const codes: unknown[] = [];
  for (const moment of moments) codes.push((await run(target, moment)).code);
  expect(codes.filter((code) => code !== 0)).not.toEqual([]);
  expect((await run(target)).code).toBe(0);
});
