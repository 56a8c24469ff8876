/** The selection of traced requests, their span names, and the environment's settings. */

import { afterEach, expect, test, vi } from "vitest";
import { redactedPath, routeName } from "../../../../host/server/tracing/request-names.js";
import { tracerConfig } from "../../../../host/server/tracing/settings.js";
import { Tracing } from "../../../../host/server/tracing/tracing.js";

const TRACE = "0af7651916cd43dd8448eb211c80319c";
const PARENT = "b7ad6b7169203331";

const SAMPLED = { traceparent: `00-${TRACE}-${PARENT}-01` };
const NOT_SAMPLED = { traceparent: `00-${TRACE}-${PARENT}-00` };
const NODE = { cluster: "0x1", id: 2, version: "1.0.0" };

afterEach(() => void vi.unstubAllEnvs());

/** No span ends here, so nothing is sent. */
function tracingWith(ratio: number | undefined, environment: Record<string, string> = {}) {
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
  const warnings: string[] = [];
  const tracing = new Tracing({
    ...NODE,
    url: "http://127.0.0.1:1",
    ratio,
    onTrouble: () => undefined,
    onWarning: (text) => warnings.push(text),
  });
  const share = (headers = {}) =>
    Array.from({ length: 2000 }, () => tracing.tracer.rpc("/a.B/C", headers)).filter(Boolean).length / 2000;
  return { share, tracing, warnings };
}

test.each([
  [SAMPLED.traceparent, true],
  [`cc-${TRACE}-${PARENT}-01-more`, true],
  [`ff-${TRACE}-${PARENT}-01`, false],
  [`00-${TRACE}-${PARENT}-01-more`, false],
  [`00-${TRACE}-${"0".repeat(16)}-01`, false],
  [`00-${TRACE}-${PARENT}`, false],
])("whether %s continues its trace: %s", async (traceparent, continues) => {
  const { tracing } = tracingWith(1);
  const id = await tracing.tracer.rpc("/a.B/C", { traceparent })?.run(async () => tracing.traceId);
  expect([id?.length, id === TRACE]).toEqual([32, continues]);
});

test("a ratio chooses that share of new traces, and has no say in others", () => {
  const [none, some, all] = [tracingWith(0), tracingWith(0.1), tracingWith(1)];
  expect([none.share(), all.share()]).toEqual([0, 1]);
  expect(some.share()).toBeCloseTo(0.1, 1);
  expect([none.share(SAMPLED), all.share(NOT_SAMPLED)]).toEqual([1, 0]);
  // Another node has decided against it.
  expect(all.share({ "metalraft-forwarded": "2" })).toBe(0);
});

test.each([
  ["/v1/kv/", "/v1/kv/a%20key?consistency=local", "/v1/kv/{key}", "/v1/kv/REDACTED"],
  ["/v1/keys", "/v1/keys?prefix=a", "/v1/keys", "/v1/keys"],
  ["/v3/", "/v3/kv/put", "/v3/kv/put", "/v3/kv/put"],
  ["/v3/", "/v3/no-such", "/v3/{method}", "/v3/REDACTED"],
  ["/v1/kv/", "/v1/kv/123", "/v1/kv/{key}", "/v1/kv/REDACTED"],
  ["/v1/members/", "/v1/members/3?force", "/v1/members/{id}", "/v1/members/3"],
  ["/v1/members/", "/v1/members/my%20key", "/v1/members/{id}", "/v1/members/REDACTED"],
  ["/v1/store/requests", "/v1/store/requests", "/v1/store/requests", "/v1/store/requests"],
  ["/v3beta/", "/v3beta/kv/put", "/v3/kv/put", "/v3beta/REDACTED"],
  ["/v3/", "/v3/watch", undefined, "/v3/watch"],
  ["/metrics", "/metrics", undefined, "/metrics"],
  ["/assets/", "/assets/page.js", undefined, "/assets/page.js"],
])("a request of %s for %s is called %s", (route, target, name, path) => {
  expect(routeName(route, target)).toBe(name);
  expect(redactedPath(target)).toBe(path);
});

test.each([
  [undefined, {}, [1, 1]],
  [undefined, { OTEL_TRACES_SAMPLER: "always_off" }, [0, 0]],
  [undefined, { OTEL_TRACES_SAMPLER: "parentbased_always_off" }, [0, 1]],
  [undefined, { OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "0" }, [0, 0]],
  [undefined, { OTEL_TRACES_SAMPLER_ARG: "0" }, [0, 1]],
  [1, { OTEL_TRACES_SAMPLER_ARG: "0" }, [1, 1]],
])("the ratio %s and %j record these shares of new and continued traces: %j", (ratio, environment, shares) => {
  const { share, warnings } = tracingWith(ratio, environment);
  expect([[share(), share(SAMPLED)], warnings]).toEqual([shares, []]);
});

test("the environment adds to the resource, but does not rename the node", () => {
  expect(tracerConfig(NODE, 1).resource?.attributes).toMatchObject({
    "service.name": "metalraft",
    "service.instance.id": "0x1-2",
  });
  vi.stubEnv("OTEL_SERVICE_NAME", "store");
  vi.stubEnv("OTEL_RESOURCE_ATTRIBUTES", "metalraft.node=7, team=a%20b");
  expect(tracerConfig(NODE, 1).resource?.attributes).toMatchObject({
    "service.name": "store",
    team: "a b",
    "metalraft.node": 2,
  });
});

test.each([
  [{ OTEL_TRACES_SAMPLER_ARG: "often" }, 'OTEL_TRACES_SAMPLER_ARG is "often": give a number from 0 to 1'],
  [{ OTEL_TRACES_SAMPLER: "xray", OTEL_TRACES_SAMPLER_ARG: "a=1" }, 'OTEL_TRACES_SAMPLER value "xray"'],
  [{ OTEL_EXPORTER_OTLP_HEADERS: "secret" }, "OTEL_EXPORTER_OTLP_HEADERS cannot be read: write key=value"],
  [{ OTEL_RESOURCE_ATTRIBUTES: "a=%" }, "OTEL_RESOURCE_ATTRIBUTES cannot be read"],
])("%j is logged and ignored", (environment, message) => {
  const { share, warnings } = tracingWith(undefined, environment);
  expect([share(), warnings]).toEqual([1, [expect.stringContaining(message)]]);
});
