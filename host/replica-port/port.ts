/** A member's HTTP port, assembled from the server's listener and limiters, the protocol of calls, and the routes for operators. */

import { describeError } from "../base/fs-errors.js";
import { Path } from "../client/replica/protocol.js";
import { CallProtocol } from "../handler/call-protocol.js";
import type { CallTarget } from "../handler/call-target.js";
import { routeOf } from "../handler/requests.js";
import { isForeignPage } from "../http/browsers.js";
import { HttpError } from "../http/http-error.js";
import type { RequestHandler } from "../http/message.js";
import { CLOSE_GRACE_MS, DEFAULT_REQUEST_TIMEOUT_MS, Dispatcher } from "../port/dispatcher.js";
import type { Metrics } from "../port/metrics.js";
import { callerOf } from "../port/net/caller.js";
import { ConnectionLimiter } from "../port/net/connection-limiter.js";
import type { Route } from "../port/net/http/route.js";
import { ClientListener } from "../port/net/listener.js";
import { DEFAULT_CLIENT_RATE, RateLimiter } from "../port/net/rate-limiter.js";
import { probeRoutes } from "../port/routes/probes.js";
import { SYSTEM_RUNTIME } from "../port/runtime.js";
import type { AsyncDispose } from "../replica/api.js";
import { portTlsOf } from "../replica/start/tls.js";
import { formatAddress } from "../transport/address.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import type { PemInput } from "../transport/tls/pem-input.js";
import { AccessPolicy, forbidden } from "./access.js";
import { observeCertificates } from "./metrics.js";
import { checkCallSettings, checkExposure, checkOptions, listenAddress, type ServeReplicaOptions } from "./options.js";

/** The HTTP methods that appear by name in metrics. A client may send any other. */
const KNOWN_METHODS = ["GET", "HEAD", "POST", "OPTIONS"];

/** The member that a port serves. */
export interface PortTarget {
  readonly id: number;
  readonly calls: CallTarget;
  /** The routes that only administrators may use. */
  readonly adminRoutes: readonly Route[];
  /** How to give the port an admin token, if a command has opened it instead of `serveReplica`. */
  readonly adminHint?: string;
  readonly stopped: Promise<unknown>;
  /** The TLS credentials of the member's Raft port. */
  readonly credentials?: CredentialSource | undefined;
  /** @returns why the probe fails; undefined if it passes */
  checkReadiness(): string | undefined;
  checkLiveness(): string | undefined;
  /** @param signal ends the observation */
  observe(signal: AbortSignal): Metrics;
}

/** The HTTP port that `serveReplica` has opened. */
export type ServedReplica = {
  readonly port: number;
  /** The port's base URL, such as "http://127.0.0.1:8201". */
  readonly url: string;
  /** Finishes the requests in flight, and closes the port. The replica runs on. */
  stop(): Promise<void>;
} & Record<AsyncDispose, () => Promise<void>>;

/** The parts that the handlers of a port share. */
interface Port {
  readonly target: PortTarget;
  readonly options: ServeReplicaOptions<PemInput>;
  readonly policy: AccessPolicy;
  readonly metrics: Metrics;
  readonly limiter: ConnectionLimiter;
  /** Aborted when the port closes. */
  readonly serving: AbortSignal;
  readonly onError: (error: unknown) => void;
}

export async function servePort(target: PortTarget, options: ServeReplicaOptions<PemInput>): Promise<ServedReplica> {
  const { calls, id } = target;
  checkOptions(options);
  checkCallSettings(options, [...calls.commandNames, ...calls.queryNames]);
  checkExposure(options);
  const address = listenAddress(options.listen);
  const { allowedHosts = [], secret } = options;
  const tls = portTlsOf({ secret, tls: options.tls, hosts: [address.host, ...allowedHosts] }, id, "HTTP", calls);
  const credentials = tls?.credentials;
  const serving = new AbortController();
  const port: Port = {
    target,
    options,
    policy: new AccessPolicy(options, target.adminHint),
    metrics: target.observe(serving.signal),
    limiter: new ConnectionLimiter(),
    serving: serving.signal,
    onError: (error) =>
      calls.notice({ kind: "request-failed", message: `member ${id}: a request failed: ${describeError(error)}` }),
  };
  const listener = new ClientListener({
    onRequest: withCalls(port, operatorHandler(port)),
    budget: calls.budget,
    limiter: port.limiter,
    rates: new RateLimiter(options.clientRate ?? DEFAULT_CLIENT_RATE),
    // Probes and scrapers have no certificate.
    security: credentials && { credentials, isRequired: true, checkAnonymous: () => undefined },
    onRefused: (reason) => port.metrics.refused(reason),
    onError: port.onError,
  });
  await listener.listen(address).catch((error: unknown) => {
    serving.abort();
    throw error;
  });
  tls?.monitor(serving.signal);
  observeCertificates({ raft: target.credentials, http: credentials }, port.metrics);
  void target.stopped.then(() => listener.unref());

  let stopping: Promise<void> | undefined;
  const stop = () => {
    serving.abort();
    stopping ??= listener.close(DEFAULT_REQUEST_TIMEOUT_MS + CLOSE_GRACE_MS);
    return stopping;
  };
  const url = `${credentials === undefined ? "http" : "https"}://${formatAddress(address.host, listener.port)}`;
  return { port: listener.port, url, stop, [Symbol.asyncDispose]: stop };
}

/** Serves the calls, if the port has any, and passes all other requests on. */
function withCalls(port: Port, next: RequestHandler): RequestHandler {
  const { limiter, metrics, onError, policy, serving, target } = port;
  const { allowedOrigins, authorize, calls = false, exposeErrors } = port.options;
  if (calls === false) return next;
  const protocol = new CallProtocol(target.calls, {
    calls,
    authorize,
    allowedOrigins,
    exposeErrors,
    checkRequest(request) {
      policy.expectKnownHost(request);
      // A browser's preflight has no credentials.
      if (request.method !== "OPTIONS") policy.expectCaller(callerOf(request.socket, request.headers));
    },
    pinConnection: ({ socket }) => socket && limiter.admitStream(socket),
    onRefused: (reason) => metrics.refused(reason),
  });
  serving.addEventListener("abort", () => protocol.close());
  return (request, response) => {
    const route = routeOf(request.url);
    if (route?.prefix !== "") return next(request, response);
    const started = SYSTEM_RUNTIME.now();
    const method = KNOWN_METHODS.includes(request.method) ? request.method : "other";
    const observe = (status: number) =>
      metrics.observeRequest(method, route.kind, status, (SYSTEM_RUNTIME.now() - started) / 1000);
    protocol.serve(route, request, response).then(observe, (error: unknown) => {
      response.destroy();
      onError(error);
    });
  };
}

/** Serves the probes, the metrics and the administration. */
function operatorHandler({ metrics, onError, options, policy, serving, target }: Port): RequestHandler {
  const { admin = true, calls = false } = options;
  const { adminRoutes, checkLiveness, checkReadiness } = target;
  return new Dispatcher({
    routes: [
      ...(calls === false ? disabledCallRoutes() : []),
      ...probeRoutes({ metrics, metricsAccess: "everybody", checkReadiness, checkLiveness }),
      ...(admin ? adminRoutes : []),
    ],
    metrics,
    budget: target.calls.budget,
    runtime: SYSTEM_RUNTIME,
    timeout: DEFAULT_REQUEST_TIMEOUT_MS,
    check({ request }, route) {
      policy.expectKnownHost(request);
      // A link on another site may lead to a member's page.
      if (route?.name !== "page" && isForeignPage(request))
        throw forbidden("a page of another site may not use this replica");
    },
    authorize: async ({ caller, request }) => policy.expectAdministrator(caller, request),
    isClosing: () => serving.aborted,
    onError,
  }).onRequest;
}

/** Tells a caller why there are no calls. */
function disabledCallRoutes(): Route[] {
  const POST = () => {
    throw new HttpError(404, "not found", "this replica serves no calls: give calls to serveReplica", true);
  };
  const methods = { GET: POST, POST };
  return Object.values(Path).map((path) => ({ name: "other", path, access: "everybody", methods }));
}
