/** Requests that concern many keys take several ticks on each node, while it frees memory, and while nodes are killed. All have the same data in the end. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { byExtent } from "../../support/extent.js";
import { ServeCluster } from "../../support/processes/cluster.js";

const KEYS = 20_000;
/** As many as a request may have. */
const PUTS = 120;
const CLIENTS = 6;
const REQUESTS = byExtent({ quick: 40, all: 120 });
const KILLS = byExtent({ quick: 2, all: 4 });
/** A bound on hanging, in ms. */
const TIMEOUT_MS = 180_000;

interface Asked {
  readonly path: string;
  readonly body: object;
}

interface Reply {
  readonly header?: { readonly revision: string };
  readonly hash?: number;
}

const base64 = (text: string) => Buffer.from(text).toString("base64");
const keyAt = (number: number) => base64(`key/${String(number % KEYS).padStart(5, "0")}`);

const number = fc.nat(KEYS - 1);
const range = fc.tuple(number, number).map((ends) => ({
  key: keyAt(Math.min(...ends)),
  range_end: keyAt(Math.max(...ends)),
}));
const puts = fc.tuple(number, fc.nat(200)).map(([first, length]) => ({
  path: "kv/txn",
  body: {
    success: Array.from({ length: PUTS }, (_, i) => ({
      requestPut: { key: keyAt(first + 7 * i), value: base64("v".repeat(length)) },
    })),
  },
}));
const deletion = range.map((body) => ({ path: "kv/deleterange", body }));
const comparison = fc.tuple(range, range).map(([compared, deleted]) => ({
  path: "kv/txn",
  body: {
    compare: [{ ...compared, target: "VERSION", result: "GREATER", version: 0 }],
    success: [{ requestDeleteRange: deleted }, { requestPut: { key: deleted.key, value: "" } }],
    failure: [{ requestRange: compared }],
  },
}));
const request: fc.Arbitrary<Asked> = fc.oneof(
  { weight: 8, arbitrary: puts },
  { weight: 1, arbitrary: deletion },
  { weight: 1, arbitrary: comparison },
);

test(
  "nodes that are killed while they carry them out have the same data as the others",
  async () => {
    const cluster = await ServeCluster.start(3, ["--snapshot-entries", "500"]);
    let done = 0;
    const ask = async (id: number, { body, path }: Asked): Promise<Reply | undefined> => {
      const reply = await cluster.http.send(cluster.port(id), "POST", `/v3/${path}`, JSON.stringify(body));
      return reply.kind === "reply" && reply.status === 200 ? JSON.parse(reply.body.toString("utf8")) : undefined;
    };
    const client = async (seed: number) => {
      for (const [at, asked] of fc.sample(request, { seed, numRuns: REQUESTS }).entries()) {
        // A node that is down refuses at once.
        const response = (await ask(1 + ((seed + at) % 3), asked)) ?? (await ask(await cluster.leader(), asked));
        done++;
        // The history goes, and its memory is given back while the next requests are carried out.
        if (at % 10 === 0 && response?.header !== undefined) {
          await ask(await cluster.leader(), { path: "kv/compaction", body: { revision: response.header.revision } });
        }
      }
    };
    const clients = Promise.all(Array.from({ length: CLIENTS }, (_, seed) => client(seed)));
    for (let kill = 0; kill < KILLS; kill++) {
      const due = ((kill + 1) * CLIENTS * REQUESTS) / (KILLS + 2);
      while (done < due) await new Promise((resolve) => setTimeout(resolve, 10));
      const victim = 1 + (kill % 3);
      const { code, signal } = await cluster.end(victim, "SIGKILL");
      expect({ code, signal }, `node ${victim} had ended by itself`).toEqual({ code: null, signal: "SIGKILL" });
      cluster.startNode(victim);
    }
    await clients;
    await cluster.settled();
    const newest = await ask(1, { path: "kv/range", body: { key: keyAt(0) } });
    const hashes = await Promise.all(
      cluster.ids.map((id) => ask(id, { path: "maintenance/hash", body: { revision: newest?.header?.revision } })),
    );
    expect(hashes[0]?.hash).toBeGreaterThan(0);
    expect(new Set(hashes.map((response) => response?.hash)).size).toBe(1);
  },
  TIMEOUT_MS,
);
