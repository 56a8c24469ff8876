/** A replica's HTTP port, assembled from the server's listener, limiters, metrics and routes. */

import { randomBytes } from "node:crypto";
import { kindOf } from "../../base/checks.js";
import { reasonOf } from "../../base/fs-errors.js";
import { MemoryBudget } from "../../base/memory-budget.js";
import type { AsyncDispose, Replica } from "../../replica/api.js";
import { Events } from "../../replica/events.js";
import { RunningReplica } from "../../replica/replica.js";
import { credentialsOf } from "../../replica/start/tcp-connection.js";
import { formatAddress } from "../../transport/address.js";
import { CLOSE_GRACE_MS, DEFAULT_REQUEST_TIMEOUT_MS, Dispatcher } from "../api/v1/dispatcher.js";
import { probeRoutes } from "../api/v1/node-routes.js";
import { SYSTEM_RUNTIME } from "../environment/runtime.js";
import type { Route } from "../net/http/route.js";
import { ClientListener } from "../net/listener.js";
import { DEFAULT_CLIENT_RATE, RateLimiter } from "../net/rate-limiter.js";
import { DEFAULT_CLIENT_BYTES } from "../service/limits.js";
import { type AccessPolicy, expectAdministrator, expectOwnSite } from "./access.js";
import { replicaAdminRoutes } from "./admin.js";
import { CallRoutes, disabledCallRoutes } from "./calls/routes.js";
import { observeReplica } from "./metrics.js";
import { checkCallSettings, checkOptions, listenAddress, type ServeReplicaOptions } from "./options.js";

export type ServedReplica = {
  readonly port: number;
  /** Such as "http://127.0.0.1:8201". */
  readonly url: string;
  /** Finishes the requests in flight, and closes the port. The replica runs on. */
  stop(): Promise<void>;
} & Record<AsyncDispose, () => Promise<void>>;

/**
 * Serves a replica's probes and metrics, and the routes of `metalraft status`, `members`, `remove`, `transfer`, `snapshot` and `backup`.
 * With `calls`, it also serves commands, queries and live queries.
 * When the replica has stopped, the probes fail, and the port no longer keeps the process alive.
 * @example
 * const served = await serveReplica(replica, { listen: "127.0.0.1:8201" });
 * await fetch(`${served.url}/readyz`);
 * await served.stop();
 */
export async function serveReplica(
  replica: Pick<Replica, "id" | "node">,
  options: ServeReplicaOptions,
): Promise<ServedReplica> {
  if (!(replica instanceof RunningReplica))
    throw new TypeError(
      `the first argument of serveReplica is ${kindOf(replica)}: give the result of await startReplica()`,
    );
  checkOptions(options);
  checkCallSettings(options, replica.operations.machine);
  const { adminToken, allowedHosts, allowedOrigins, calls = false, token, clientRate = DEFAULT_CLIENT_RATE } = options;
  const { events = new Events() } = replica.operations.parts;
  const address = listenAddress(options.listen);
  const credentials = credentialsOf(options.tls, replica.id, events);
  const policy: AccessPolicy = {
    host: address.host,
    allowedHosts,
    allowedOrigins,
    adminToken,
    token,
    hasTls: credentials !== undefined,
  };
  const serving = new AbortController();
  const metrics = observeReplica(replica, serving.signal);
  const budget = new MemoryBudget(DEFAULT_CLIENT_BYTES);
  const onError = (error: unknown) =>
    events.notice({ kind: "request-failed", message: `member ${replica.id}: a request failed: ${reasonOf(error)}` });

  const routes: Route[] = [
    ...(calls === false
      ? disabledCallRoutes()
      : new CallRoutes(replica, { names: calls, policy, serving: serving.signal, randomBytes }).routes),
    ...probeRoutes({
      metrics,
      metricsAccess: "everybody",
      checkReadiness: () => replica.unreadyReason,
      checkLiveness: () => (replica.operations.hasStopped ? replica.unreadyReason : undefined),
    }),
    ...replicaAdminRoutes(replica),
  ];
  const dispatcher = new Dispatcher({
    routes,
    metrics,
    budget,
    runtime: SYSTEM_RUNTIME,
    timeout: DEFAULT_REQUEST_TIMEOUT_MS,
    check: (context, route) => expectOwnSite(policy, context, route),
    authorize: async ({ caller }) => expectAdministrator(policy, caller),
    isClosing: () => serving.signal.aborted,
    onError,
  });
  const listener = new ClientListener({
    onRequest: dispatcher.onRequest,
    budget,
    rates: new RateLimiter(clientRate),
    // Probes and scrapers have no certificate.
    security: credentials && { credentials, anonymous: true },
    onRefused: (reason) => metrics.refused(reason),
    onError,
  });
  await listener.listen(address).catch((error: unknown) => {
    serving.abort();
    throw error;
  });
  void replica.stopped.then(() => listener.unref());

  let stopping: Promise<void> | undefined;
  const stop = () => {
    serving.abort();
    stopping ??= listener.close(DEFAULT_REQUEST_TIMEOUT_MS + CLOSE_GRACE_MS);
    return stopping;
  };
  const { port } = listener;
  const url = `${policy.hasTls ? "https" : "http"}://${formatAddress(address.host, port)}`;
  return { port, url, stop, [Symbol.asyncDispose]: stop };
}
