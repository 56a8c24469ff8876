/**
 * The data directory of `metalraft cluster`: which cluster it contains, and which ports that uses.
 *
 *   cluster.json   the cluster's id, and the ports of its nodes while nobody else has them
 *   node-N/        the storage of node N
 *   node-N.log     what node N logged
 */

import { randomBytes } from "node:crypto";
import { join, resolve } from "node:path";
import * as v from "#included/valibot";
import { makeDirectories } from "../../storage/fs/node-file-system.js";
import { replaceFile } from "../../storage/fs/replace-file.js";
import { tell, UsageError } from "../process/output.js";
import { findFreePorts, isFree } from "../process/ports.js";
import { readPlanFile } from "./plan-file.js";

/** The cluster is for trying things out, so it is not offered to the network. */
export const LOOPBACK = "127.0.0.1";
/** Where the search for ports begins. This is below the ranges that systems use for outgoing connections, so a port
 * stays free while its node is down. */
const FIRST_HTTP_PORT = 8101;
const FIRST_RAFT_PORT = 8201;

const portSchema = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65535));
const planSchema = v.object({
  /** The cluster's id, as 0x and hexadecimal digits. */
  cluster: v.pipe(v.string(), v.regex(/^0x[0-9a-f]{1,16}$/)),
  nodes: v.pipe(v.array(v.object({ id: v.number(), raft: portSchema, http: portSchema })), v.minLength(1)),
});

/** The cluster in a directory. */
export type ClusterPlan = v.InferOutput<typeof planSchema>;

export interface ClusterDirectoryOptions {
  readonly directory: string;
  /** The requested number of nodes; if undefined, as many as there are, or three. */
  readonly nodes: number | undefined;
  /** The HTTP port of node 1, followed by those of the others; chosen automatically if undefined. */
  readonly httpPort: number | undefined;
  /** The Raft port of node 1, followed by those of the others; chosen automatically if undefined. */
  readonly raftPort: number | undefined;
}

const DEFAULT_NODES = 3;

export function storageDirectory(directory: string, id: number): string {
  return join(directory, `node-${id}`);
}

export function logFile(directory: string, id: number): string {
  return join(directory, `node-${id}.log`);
}

/**
 * Finds the cluster in the directory, or creates one, and chooses ports that are free now.
 * @throws {UsageError} that says what to do.
 */
export async function settlePlan(options: ClusterDirectoryOptions): Promise<ClusterPlan> {
  const { directory, nodes } = options;
  makeDirectories(resolve(directory));
  const found = readPlan(directory);
  const count = nodes ?? found?.nodes.length ?? DEFAULT_NODES;
  if (found !== undefined && found.nodes.length !== count) {
    throw new UsageError(
      `${directory} contains a cluster of ${found.nodes.length} nodes, whose members are in their logs: ` +
        `leave out --nodes, or give another directory with --data for one of ${count}`,
    );
  }
  const { httpPort, raftPort } = options;
  if (httpPort !== undefined && raftPort !== undefined && Math.abs(httpPort - raftPort) < count) {
    throw new UsageError(`--http-port ${httpPort} and --raft-port ${raftPort} overlap: each takes ${count} ports`);
  }
  const lastRaft = found?.nodes.map((node) => node.raft);
  const http = await settlePorts({
    what: "HTTP",
    flag: "--http-port",
    asked: httpPort,
    last: found?.nodes.map((node) => node.http),
    first: FIRST_HTTP_PORT,
    count,
    except: raftPort === undefined ? (lastRaft ?? []) : rowOf(raftPort, count),
  });
  const except = [...http.now, ...http.kept];
  const raft = await settlePorts({
    what: "Raft",
    flag: "--raft-port",
    asked: raftPort,
    last: lastRaft?.some((port) => except.includes(port)) ? undefined : lastRaft,
    first: FIRST_RAFT_PORT,
    count,
    except,
  });
  const cluster = found?.cluster ?? `0x${randomBytes(8).toString("hex")}`;
  const planOf = (ports: "now" | "kept") => ({
    cluster,
    nodes: http[ports].map((port, i) => ({ id: i + 1, http: port, raft: raft[ports][i] ?? 0 })),
  });
  await replaceFile(planFile(directory), `${JSON.stringify(planOf("kept"), undefined, 2)}\n`);
  return planOf("now");
}

interface PortRequest {
  readonly what: string;
  readonly flag: string;
  /** The first of the consecutive ports that the user has asked for; undefined if any will do. */
  readonly asked: number | undefined;
  /** The ports of the last run. */
  readonly last: readonly number[] | undefined;
  /** The port at which the search for free ones begins. */
  readonly first: number;
  readonly count: number;
  /** Ports that are already assigned. */
  readonly except: readonly number[];
}

interface SettledPorts {
  readonly now: readonly number[];
  /** The ports to try first next time: a port that is taken now may be free then. */
  readonly kept: readonly number[];
}

async function settlePorts({ asked, count, except, first, flag, last, what }: PortRequest): Promise<SettledPorts> {
  if (asked !== undefined) {
    const ports = rowOf(asked, count);
    const taken = await firstTaken(ports, except);
    if (taken === undefined) return { now: ports, kept: ports };
    throw new UsageError(`port ${taken} of ${LOOPBACK} is taken: stop what uses it, or choose another with ${flag}`);
  }
  const wanted = last ?? rowOf(first, count);
  const taken = await firstTaken(wanted, except);
  if (taken === undefined) return { now: wanted, kept: wanted };
  const now = await findFreePorts(LOOPBACK, first, count, except);
  const next = last === undefined ? "" : `, this time; the next start tries ${last.join(", ")} again`;
  tell(`port ${taken} is taken: ${what} is on ${now.join(", ")}${next}`);
  return { now, kept: last ?? now };
}

function rowOf(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

async function firstTaken(ports: readonly number[], except: readonly number[]): Promise<number | undefined> {
  for (const port of ports) if (except.includes(port) || !(await isFree(LOOPBACK, port))) return port;
  return undefined;
}

function planFile(directory: string): string {
  return join(directory, "cluster.json");
}

function readPlan(directory: string): ClusterPlan | undefined {
  return readPlanFile(
    planFile(directory),
    planSchema,
    "it holds the id of the cluster, without which the data of its nodes is useless",
  );
}
