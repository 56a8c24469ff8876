/** The routes for a member's metrics, liveness and readiness. */

import { type BufferedResponse, textResponse } from "../../http/response.js";
import type { Metrics } from "../metrics.js";
import { expectParameters } from "../net/http/request-target.js";
import type { Handler, Route, RouteAccess } from "../net/http/route.js";

/** The parameters of probes made for etcd: to list the checks, and to leave some out. There is only one check here. */
const PROBE_PARAMETERS = ["verbose", "exclude"];

/** @returns why a probe fails; undefined if it passes */
type Check = () => string | undefined;

interface ProbeOptions {
  readonly metrics: Metrics;
  readonly metricsAccess: RouteAccess;
  readonly checkReadiness: Check;
  readonly checkLiveness?: Check;
}

/** The metrics and probes of a server or a replica. */
export function probeRoutes({ checkLiveness, checkReadiness, metrics, metricsAccess }: ProbeOptions): Route[] {
  const open = (name: string, GET: Handler): Route => ({
    name,
    path: `/${name}`,
    access: "everybody",
    methods: { GET },
  });
  return [
    {
      name: "metrics",
      path: "/metrics",
      access: metricsAccess,
      methods: { GET: plain(async () => textResponse(200, await metrics.text(), metrics.contentType)) },
    },
    open(
      "healthz",
      plain(() => verdict(checkLiveness?.(), "ok")),
    ),
    open(
      "readyz",
      probe((isVerbose) => verdict(checkReadiness(), isVerbose ? "[+]ready ok\nok" : "ready")),
    ),
    open(
      "livez",
      probe((isVerbose) => verdict(checkLiveness?.(), isVerbose ? "[+]process ok\nok" : "ok")),
    ),
  ];
}

function verdict(problem: string | undefined, success: string): BufferedResponse {
  return textResponse(problem === undefined ? 200 : 503, `${problem ?? success}\n`);
}

/** A handler of a resource without parameters. */
export function plain(respond: () => Promise<BufferedResponse> | BufferedResponse): Handler {
  return ({ target }) => {
    expectParameters(target.query, []);
    return respond();
  };
}

function probe(respond: (isVerbose: boolean) => BufferedResponse): Handler {
  return ({ target: { query } }) => {
    expectParameters(query, PROBE_PARAMETERS);
    return respond(query.has("verbose"));
  };
}
