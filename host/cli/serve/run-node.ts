/** A node as a process: it serves until the process is asked to stop, or the node cannot continue. */

import type { Logger } from "#included/pino";
import { founderNotice } from "../../member/notices.js";
import { SYSTEM_RUNTIME } from "../../port/runtime.js";
import { needsCreate, type ServerConfig, tuningOf } from "../../server/config.js";
import { createDirectory } from "../../server/persistence.js";
import { Server } from "../../server/server.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import type { SocketAddress } from "../../transport/address.js";
import type { MetricsFlags } from "../flags/metrics-flag.js";
import type { NodeFlags } from "../flags/node-flags.js";
import { type NodeTlsFlags, nodeTlsOf } from "../flags/tls-flags.js";
import { openTracing } from "../flags/tracing-flags.js";
import { onStopSignals } from "../process/stop-signals.js";
import { openLog } from "./log.js";
import { report } from "./serve-report.js";

const STARTER_GONE = "the process that started this one is gone";
const FOUNDER_REMEDY = "start it without --bootstrap and --member from now on";
/** ms after which a process whose node has stopped is ended. */
const EXIT_GRACE_MS = 500;

export interface ProcessContext {
  readonly log: Logger;
  /** Resolves with the reason when the process is asked to stop. */
  readonly stopRequested: Promise<string>;
  /** From now on, every line of the log contains what this returns. */
  describe(now: () => Record<string, unknown>): void;
}

/** Runs `live` with a log, and turns signals into a clean stop. Every line of the log contains `about`. */
export async function liveAsProcess(
  level: NodeFlags["logLevel"],
  about: Readonly<Record<string, unknown>>,
  live: (context: ProcessContext) => Promise<void>,
): Promise<void> {
  let now = (): Record<string, unknown> => ({});
  const { end, log } = openLog(level, about, () => now());
  const stop = onStopSignals(() => {
    log.fatal("interrupted again: ending at once; what was acknowledged is on disk");
    process.exit(1);
  });
  const starterGone = new Promise<string>((resolve) => {
    process.once("disconnect", () => resolve(STARTER_GONE));
    // It may have gone while this program was being loaded.
    if (process.send !== undefined && !process.connected) resolve(STARTER_GONE);
  });
  try {
    await live({
      log,
      stopRequested: Promise.race([stop.requested, starterGone]),
      describe: (described) => {
        now = described;
      },
    });
  } finally {
    stop.dispose();
    if (process.connected) process.disconnect();
    await end();
    // OpenTelemetry's exporter cannot cancel a delivery, and would keep the process alive with its retries.
    setTimeout(() => process.exit(), EXIT_GRACE_MS).unref();
  }
}

/** Other work that runs while a node serves. */
export interface Companion {
  /** Resolves when this requires the node to stop; the reason has been logged. */
  readonly failed: Promise<void>;
  /** The process was asked to stop, and the node still serves. */
  beforeStop(): Promise<void>;
}

/** The flags of `serve` or `pod`, and the node that they describe. */
export interface ServedOptions
  extends NodeFlags,
    NodeTlsFlags,
    MetricsFlags,
    Pick<
      ServerConfig,
      | "id"
      | "cluster"
      | "identity"
      | "origin"
      | "members"
      | "listed"
      | "moved"
      | "http"
      | "hostName"
      | "loginHeaders"
      | "boards"
      | "isNewCluster"
    > {
  readonly data: string;
  readonly listen: SocketAddress;
  readonly join: readonly SocketAddress[];
  /** Whether the flags would found a cluster of one on an empty directory. */
  readonly foundsAlone?: boolean;
}

function configOf(options: ServedOptions, log: Logger): ServerConfig {
  const { boards, cluster, data, explorer, http, id, join, listen, members, metrics, moved, origin } = options;
  const { otlp, otlpRatio: ratio } = options;
  return {
    ...tuningOf(options),
    id,
    cluster,
    identity: options.identity,
    data,
    origin,
    members,
    isNewCluster: options.isNewCluster,
    listed: options.listed,
    moved,
    join,
    loginHeaders: options.loginHeaders,
    listen,
    http,
    metrics: metrics === false ? undefined : metrics,
    tls: nodeTlsOf(options, id),
    tlsMode: options.tlsMode,
    insecure: options.insecure,
    boards,
    explorer,
    allowedHosts: options.allowedHosts,
    statusWithoutQuorum: options.statusWithoutQuorum,
    hostName: options.hostName,
    log,
    otlp: typeof otlp === "string" ? { url: otlp, ...(ratio === undefined ? {} : { ratio }) } : undefined,
  };
}

/** Creates the node's directory, for `metalraft create`. */
export function createNode(options: ServedOptions, log: Logger): Promise<void> {
  return createDirectory({ ...configOf(options, log), data: options.data }, new NodeFileSystem(), SYSTEM_RUNTIME);
}

/**
 * Starts a node, and serves until the process is asked to stop or the node cannot continue.
 * @returns the stopped node; undefined if the process was asked to stop before it had started.
 */
export async function serveUntilStopped(
  { describe, log, stopRequested }: ProcessContext,
  options: ServedOptions,
  accompany?: (node: Server) => Companion,
): Promise<Server | undefined> {
  const cancel = new AbortController();
  const onLeader = (leader: number, term: number) => report({ kind: "leader", leader, term });
  const config = configOf(options, log);
  let warning =
    options.foundsAlone === true && !needsCreate(config) ? founderNotice(options.id, FOUNDER_REMEDY) : undefined;
  const onMembers = (ids: readonly number[]) => {
    report({ kind: "members", members: [...ids] });
    if (warning === undefined || ids.length < 2) return;
    log.warn({ event: warning.kind }, warning.message);
    warning = undefined;
  };
  const tracing = await openTracing(options, options, log);
  const node = new Server({ ...config, tracing, signal: cancel.signal, onLeader, onMembers });
  describe(() => ({
    term: node.status.term,
    ...(tracing?.traceId === undefined ? {} : { trace_id: tracing.traceId }),
  }));
  const started = node.start();
  const early = await Promise.race([started, stopRequested]);
  if (early !== undefined) cancel.abort();
  try {
    await started;
  } catch (error) {
    if (early === undefined) throw error;
    log.info({ event: "stopped", reason: early }, "stopped before it had started");
    return undefined;
  }
  report({ kind: "serving" });
  const companion = accompany?.(node);
  const reason = await Promise.race([
    stopRequested,
    node.failed.then(() => undefined),
    ...(companion === undefined ? [] : [companion.failed]),
  ]);
  if (reason === undefined) process.exitCode = 1;
  else {
    log.info({ event: "stopping", reason }, "stopping");
    await companion?.beforeStop();
  }
  // The process that started this one also started the others, and stops all of them.
  await node.stop({ handOver: reason !== undefined && reason !== STARTER_GONE });
  log.info({ event: "stopped" }, "stopped");
  return node;
}
