/**
 * `npm run bench -- --tls`: how much of the throughput TLS leaves. Two durable clusters of three run side by side, one
 * with certificates on all ports. The clients in load/ measure them alternately.
 */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import * as v from "#included/valibot";
import { reasonOf } from "../../../host/base/fs-errors.js";
import { CLIENT, filesOf, makeCertificates } from "../../../host/cli/certs/certs-directory.js";
import { LOOPBACK, settlePlan } from "../../../host/cli/cluster/cluster-directory.js";
import { ClusterRun } from "../../../host/cli/cluster/cluster-run.js";
import { makeTemporaryDirectory, removeTemporary } from "../../../host/cli/process/temporary-directory.js";
import { median } from "../../../sim/mutants/report.js";
import { BenchError, BUILT, build, expectTools, runBenchmark } from "../programs.js";

const LOAD = `${BUILT}/tls-load`;
const PROTOCOLS = ["gRPC", "HTTP/2", "HTTP/1.1"];
const NODES = [1, 2, 3].map((id) => ({ id, hosts: [] }));
/** One start of a server may be a tenth faster than the next, so both clusters are started several times. */
const STARTS = 5;
/** ms after which the clients of one start are ended. They take about a minute. */
const TIMEOUT_MS = 300_000;

/** Requests a second in two measurements, one right after the other. */
const pairSchema = v.object({ name: v.string(), plain: v.number(), secure: v.number() });
type Pair = v.InferOutput<typeof pairSchema>;

/**
 * Builds the clients, measures, and returns a table.
 * @throws {BenchError}
 */
async function compareTls(): Promise<string> {
  expectTools("go");
  build("tls/load", "go", ["build", "-o", LOAD, "."]);
  const starts: Pair[][] = [];
  for (let start = 1; start <= STARTS; start++) {
    process.stderr.write(`start ${start} of ${STARTS} ...\n`);
    starts.push(await measure());
  }
  return tableOf(starts);
}

async function measure(): Promise<Pair[]> {
  const directory = makeTemporaryDirectory("bench");
  try {
    const certs = join(directory, "certs");
    makeCertificates(certs, { nodes: NODES, clients: [CLIENT], days: 1 });
    return await withCluster(join(directory, "plain"), [], (plain) =>
      withCluster(join(directory, "secure"), ["--certs", certs], (secure) =>
        runClients({ plain, secure, ...filesOf(certs, CLIENT) }),
      ),
    );
  } finally {
    removeTemporary(directory);
  }
}

/** Runs a cluster while `use` works with the address of its leader. */
async function withCluster<Result>(
  directory: string,
  flags: readonly string[],
  use: (leader: string) => Promise<Result>,
): Promise<Result> {
  const plan = await settlePlan({ directory, nodes: NODES.length, httpPort: undefined, raftPort: undefined });
  const run = new ClusterRun({ directory, plan, flags, onLeader: () => undefined });
  try {
    run.start();
    await run.ready();
    const { leader, term } = run.leader;
    const result = await use(`${LOOPBACK}:${plan.nodes.find(({ id }) => id === leader)?.http}`);
    if (run.leader.term !== term) throw new BenchError("the leader changed meanwhile: measure on an idle machine");
    return result;
  } finally {
    await run.stop();
  }
}

async function runClients(flags: Readonly<Record<string, string>>): Promise<Pair[]> {
  const args = [...Object.entries(flags).map(([name, value]) => `-${name}=${value}`), ...PROTOCOLS];
  const { stdout } = await promisify(execFile)(LOAD, args, { timeout: TIMEOUT_MS }).catch((error: unknown) => {
    throw new BenchError(`the clients did not finish: ${reasonOf(error)}`);
  });
  const lines = stdout.trim().split("\n");
  return lines.map((line) => v.parse(pairSchema, JSON.parse(line)));
}

function tableOf(starts: readonly (readonly Pair[])[]): string {
  const line = (name: string, ...cells: readonly string[]) =>
    name.padEnd(30) + cells.map((cell) => cell.padStart(15)).join("");
  const ratioOf = (pairs: readonly Pair[]) => median(pairs.map(({ plain, secure }) => secure / plain));
  const rows = [...new Set(starts.flat().map(({ name }) => name))].map((name) => {
    const byStart = starts.map((pairs) => pairs.filter((pair) => pair.name === name));
    const all = byStart.flat();
    const rate = (side: "plain" | "secure") => median(all.map((pair) => pair[side])).toFixed(0);
    const ratios = byStart.map(ratioOf);
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    return line(name, rate("plain"), rate("secure"), ratioOf(all).toFixed(2), range);
  });
  return [line("requests a second, 64 clients", "without TLS", "with TLS", "ratio", "single starts"), ...rows].join(
    "\n",
  );
}

await runBenchmark(compareTls);
