/** Flags for the behaviour of a node, which `serve` and `cluster` share. */

import { type Command, InvalidArgumentError } from "#included/commander";
import { PlanLimit } from "../../core/abi.js";
import { checkHostPattern } from "../../server/auth/host-check.js";
import { DEFAULT_TUNING, type GivenTuning } from "../../server/config.js";
import { UsageError } from "../process/output.js";
import { LOG_LEVELS, logLevel, wholeNumber } from "./flags.js";
import { addTracingFlags, type TracingFlags, tracingArguments } from "./tracing-flags.js";

/** An hour: the longest time that the core accepts. */
const MAX_TIME_MS = 3_600_000;
/** The largest whole number that a capacity plan holds. */
const MAX_NUMBER = 0xffffffff;

export interface NodeFlags extends GivenTuning, TracingFlags {
  readonly logLevel: (typeof LOG_LEVELS)[number];
  /** Whether the explorer's page is served at /. */
  readonly explorer: boolean;
  readonly allowedHosts?: readonly string[];
  readonly statusWithoutQuorum?: boolean;
}

/** Adds the flags for a node's behaviour to a command. */
export function addNodeFlags(command: Command): Command {
  const { electionTimeout, electionJitter, heartbeat, keepEntries, leaseDrift, quiesceRounds } = DEFAULT_TUNING;
  const number = wholeNumber(0, MAX_NUMBER);
  const time = wholeNumber(1, MAX_TIME_MS);
  return addTracingFlags(command)
    .option(
      "--election-timeout <ms>",
      "start an election after this time without a message from a leader",
      time,
      electionTimeout,
    )
    .option("--election-jitter <ms>", "add a random time up to this to each election timeout", time, electionJitter)
    .option("--heartbeat <ms>", "time between two heartbeats of a leader", time, heartbeat)
    .option("--request-timeout <ms>", "answer every request within this time", time, DEFAULT_TUNING.requestTimeout)
    .option(
      "--snapshot-entries <n>",
      "take a snapshot after this many entries; 0: never",
      number,
      DEFAULT_TUNING.snapshotEntries,
    )
    .option(
      "--snapshot-bytes <n>",
      "or after this many bytes of entries; 0: never",
      number,
      DEFAULT_TUNING.snapshotBytes,
    )
    .option("--keep-entries <n>", "entries kept before a snapshot, for slow followers", number, keepEntries)
    .option(
      "--history-bytes <n>",
      "memory for old revisions of keys, for watches and reads; older history is removed",
      number,
      DEFAULT_TUNING.historyBytes,
    )
    .option(
      "--quota-bytes <n>",
      "memory that the store may take: beyond it, nothing is added until keys are deleted (default: about a third of the container's or computer's memory)",
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option(
      "--watch-progress-interval <ms>",
      "time between two progress messages to an idle watch that asks for them",
      time,
      DEFAULT_TUNING.watchProgressInterval,
    )
    .option(
      "--client-rate <n>",
      "requests per second from one address, beyond which they are refused; this computer is not limited. 0: no limit",
      number,
      DEFAULT_TUNING.clientRate,
    )
    .option(
      "--lease-drift <permille>",
      "how far two clocks may drift apart, in thousandths, 1 to 500: the leader then answers reads by lease; 0: no leases",
      wholeNumber(0, PlanLimit.DRIFT),
      leaseDrift,
    )
    .option("--quiesce-rounds <n>", "rest after this many idle heartbeats; 0: never", number, quiesceRounds)
    .option(
      "--allowed-hosts <name,...>",
      "without TLS and users: answer to these names in the Host header, too; * for all. On loopback, other names are refused anyway",
      hostPatterns,
    )
    .option(
      "--status-without-quorum",
      "after a restart without a majority, serve status, members, metrics and local reads, unless users are on record (default)",
    )
    .option("--no-status-without-quorum", "refuse them: users may have been turned on while the node was down")
    .option("--no-explorer", "do not serve the explorer, the page at / that shows the cluster and its keys")
    .option("--log-level <level>", LOG_LEVELS.join(", "), logLevel, "info");
}

function hostPatterns(text: string, earlier: readonly string[] = []): readonly string[] {
  const patterns = text.split(",").map((pattern) => pattern.trim());
  const problem = patterns.map(checkHostPattern).find((one) => one !== undefined);
  if (problem !== undefined) throw new InvalidArgumentError(`${problem}.`);
  return [...earlier, ...patterns];
}

/** @throws {UsageError} if the flags contradict each other. */
export function checkNodeFlags({ electionTimeout, heartbeat }: Pick<NodeFlags, "electionTimeout" | "heartbeat">): void {
  if (heartbeat * 2 <= electionTimeout) return;
  throw new UsageError(
    `--heartbeat ${heartbeat} is too slow for --election-timeout ${electionTimeout}: give at most half of it`,
  );
}

/** The flags as arguments for another command that has them. */
export function nodeFlagArguments(flags: NodeFlags): string[] {
  return [
    ...["--election-timeout", String(flags.electionTimeout)],
    ...["--election-jitter", String(flags.electionJitter)],
    ...["--heartbeat", String(flags.heartbeat)],
    ...["--request-timeout", String(flags.requestTimeout)],
    ...["--snapshot-entries", String(flags.snapshotEntries)],
    ...["--snapshot-bytes", String(flags.snapshotBytes)],
    ...["--keep-entries", String(flags.keepEntries)],
    ...["--history-bytes", String(flags.historyBytes)],
    ...(flags.quotaBytes === undefined ? [] : ["--quota-bytes", String(flags.quotaBytes)]),
    ...["--watch-progress-interval", String(flags.watchProgressInterval)],
    ...["--client-rate", String(flags.clientRate)],
    ...["--lease-drift", String(flags.leaseDrift)],
    ...["--quiesce-rounds", String(flags.quiesceRounds)],
    ...["--log-level", flags.logLevel],
    ...(flags.explorer ? [] : ["--no-explorer"]),
    ...(flags.allowedHosts === undefined ? [] : ["--allowed-hosts", flags.allowedHosts.join()]),
    ...(flags.statusWithoutQuorum === false ? ["--no-status-without-quorum"] : []),
    ...tracingArguments(flags),
  ];
}
