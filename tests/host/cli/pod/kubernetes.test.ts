/** The requests of a pod to Kubernetes' API. The test plays the API server. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { pino } from "#included/pino";
import { claimsReader, scaler } from "../../../../host/cli/pod/kubernetes.js";

const SET = "/apis/apps/v1/namespaces/n/statefulsets/m";
const log = pino({ enabled: false });

async function apiServer(respond: (path: string, patch: unknown) => readonly [status: number, body?: object]) {
  const server = createServer(async (request, response) => {
    const [status, body = {}] = respond(
      request.url ?? "",
      request.method === "PATCH" ? await json(request) : undefined,
    );
    response.writeHead(status).end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, namespace: "n", account: "" };
}

test("the number of pods is set only if nobody else has changed it", async () => {
  let replicas = 1;
  const access = await apiServer((path, patch) => {
    const [expected, changed] = patch as { op: string; value: number }[];
    if (path !== `${SET}/scale` || expected?.op !== "test" || expected.value !== replicas) return [422];
    replicas = changed?.value ?? 0;
    return [200, { spec: { replicas } }];
  });
  const scale = scaler(access, "m", log);
  expect([await scale(2, 5), await scale(1, 3), replicas]).toEqual([false, true, 3]);
});

test.each([
  { generation: 4, status: 404, claim: "data-m-2", found: [{ name: "data-m-2", ordinal: 2 }] },
  { generation: 1, status: 404, claim: "data-m-8", found: [{ name: "data-m-8", ordinal: 8 }] },
  { generation: 4, status: 404, claim: "data-m-1", found: [] },
  { generation: 4, status: 403, claim: "none", found: "forbidden" },
  { generation: 1, status: 403, claim: "none", found: [] },
  { generation: 1, status: 500, claim: "none", found: undefined },
])("dormant claims beyond 2 pods, in generation $generation with $claim and else $status", async (given) => {
  const { claim, found, generation, status } = given;
  const set = { metadata: { generation }, spec: { volumeClaimTemplates: [{ metadata: { name: "data" } }] } };
  const access = await apiServer((path) =>
    path === SET ? [200, set] : [path === `/api/v1/namespaces/n/persistentvolumeclaims/${claim}` ? 200 : status],
  );
  expect(await claimsReader(access, "m", log)(2)).toEqual(found);
});
