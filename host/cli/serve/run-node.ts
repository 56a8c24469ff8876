/** A node as a process: it serves until the process is asked to stop, or the node cannot continue. */

import type { Logger } from "#included/pino";
import { ServingNode, type ServingNodeOptions } from "../../server/server.js";
import type { NodeFlags } from "../flags/node-flags.js";
import { openTracing } from "../flags/tracing-flags.js";
import { onStopSignals } from "../process/stop-signals.js";
import { shortenPauses } from "./gc-tuning.js";
import { openLog } from "./log.js";
import { report } from "./serve-report.js";

const STARTER_GONE = "the process that started this one is gone";

export interface ProcessLife {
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
  live: (life: ProcessLife) => Promise<void>,
): Promise<void> {
  shortenPauses();
  let now = (): Record<string, unknown> => ({});
  const { end, log } = openLog(level, about, () => now());
  const stop = onStopSignals(() => {
    log.fatal("interrupted again: ending at once; what was acknowledged is on disk");
    process.exit(1);
  });
  const starterGone = new Promise<string>((resolve) => {
    process.once("disconnect", () => resolve(STARTER_GONE));
    // It may have gone while this program was being loaded.
    if (process.connected === false) resolve(STARTER_GONE);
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
  }
}

/** What else runs while a node serves. */
export interface Companion {
  /** Resolves when this requires the node to stop; the reason has been logged. */
  readonly failed: Promise<void>;
  /** The process was asked to stop, and the node still serves. */
  beforeStop(): Promise<void>;
}

export type ServedOptions = Omit<ServingNodeOptions, "log" | "calledOff" | "onLeader" | "onMembers" | "tracing">;

/** @returns the stopped node; undefined if the process was asked to stop before it had started. */
export async function serveUntilStopped(
  { describe, log, stopRequested }: ProcessLife,
  options: ServedOptions,
  accompany?: (node: ServingNode) => Companion,
): Promise<ServingNode | undefined> {
  const calledOff = new AbortController();
  const onLeader = (leader: number, term: number) => report({ kind: "leader", leader, term });
  const onMembers = (ids: readonly number[]) => report({ kind: "members", members: [...ids] });
  const tracing = await openTracing(options, options, log);
  const node = new ServingNode({ ...options, log, tracing, calledOff: calledOff.signal, onLeader, onMembers });
  describe(() => ({
    term: node.status.term,
    ...(tracing?.traceId === undefined ? {} : { trace_id: tracing.traceId }),
  }));
  const started = node.start();
  const early = await Promise.race([started, stopRequested]);
  if (early !== undefined) calledOff.abort();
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
    node.failed,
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
