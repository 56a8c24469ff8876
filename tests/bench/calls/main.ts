/**
 * `npm run bench -- --calls`: the CPU time of single calls, `connect` beside the server's HTTP writes, and the cost of
 * watchers. Each cluster is three durable processes. `--costs` stops after the first table. `--starter` measures the
 * starter's commands and queries instead.
 */

import { existsSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { runDurable } from "../../../host/cli/bench/durable.js";
import { connect } from "../../../host/client/replica/index.js";
import { BenchError, runBenchmark } from "../programs.js";
import { Cluster, type Sample } from "../replicas/cluster.js";
import { measureCosts, sendQueries } from "./costs.js";

const IN_FLIGHT = 64;
const WATCHERS = 1000;
const PAYLOAD = new Uint8Array(128);
const WRITES = 30_000;
const TURN_MS = 3000;
const STARTER_IN_FLIGHT = 1024;
const QUERIES = 20_000;
const MEMBER = fileURLToPath(new URL("../replicas/member.js", import.meta.url));

/** @returns commands a second */
async function loadByClient(url: string, commands: number): Promise<number> {
  const [client, begun] = [connect(url), performance.now()];
  let left = commands;
  const caller = async () => {
    while (left-- > 0) await client.commands["count"]?.(PAYLOAD);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller)).finally(client.close);
  return (commands * 1000) / (performance.now() - begun);
}

/** A warm-up keeps the coming and going of watchers out of the sample. */
async function load(cluster: Cluster): Promise<Sample> {
  await cluster.load("leader", IN_FLIGHT, TURN_MS / 3);
  return cluster.load("leader", IN_FLIGHT, TURN_MS);
}

async function loadWithLocalWatchers(cluster: Cluster): Promise<Sample> {
  await cluster.ask("leader", `watch ${WATCHERS}`);
  const sample = await load(cluster);
  await cluster.askAll("watch 0");
  return sample;
}

async function loadWithRemoteWatchers(cluster: Cluster, url: string): Promise<Sample> {
  const streams: IncomingMessage[] = [];
  try {
    while (streams.length < WATCHERS) {
      const stream = await new Promise<IncomingMessage>((resolve, reject) =>
        get(`${url}/v1/watch/bytes`, resolve).on("error", reject),
      );
      streams.push(stream.resume());
      if (stream.statusCode !== 200) throw new BenchError(`a live query has status ${stream.statusCode}`);
    }
    return await load(cluster);
  } finally {
    for (const stream of streams) stream.destroy();
  }
}

function startCheckout(directory: string, kind = "bytes"): Promise<Cluster> {
  const library = pathToFileURL(`${directory}/dist/host/index.js`);
  if (!existsSync(library))
    throw new BenchError(`--against takes a built checkout, and there is no ${fileURLToPath(library)}`);
  return Cluster.start([process.execPath, MEMBER, `${kind} ${library}`]);
}

/** A machine without timers, keys, schemas or a port, on this library and on that of another checkout. */
async function compare(cluster: Cluster, other: Cluster, rounds: number): Promise<string[]> {
  const [ours, theirs]: [Sample[], Sample[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    theirs.push(await load(other));
    ours.push(await load(cluster));
  }
  return [
    row("a plain machine, other checkout", median(theirs), median(theirs)),
    row("a plain machine, this checkout", median(ours), median(theirs)),
  ];
}

/** The clusters take turns, and the first turn of each is a warm-up. */
async function measureStarter(rounds: number, against: string | undefined): Promise<string> {
  const other = against === undefined ? [] : [await startCheckout(against, "starter")];
  const clusters = [...other, await Cluster.start([process.execPath, MEMBER, "starter"])];
  const inTurns = async (name: string, turn: (cluster: Cluster, at: number) => Promise<Pick<Sample, "rate">>) => {
    const samples = clusters.map((): Pick<Sample, "rate">[] => []);
    for (let round = 0; round <= rounds; round++)
      for (const [at, cluster] of clusters.entries()) samples[at]?.push(await turn(cluster, at));
    const rates = samples.map((each) => median(each.slice(1)));
    return rates.map((rate, at) => row(at < other.length ? `${name}, other checkout` : name, rate, rates[0] ?? 0));
  };
  try {
    const commands = await inTurns(`commands, ${STARTER_IN_FLIGHT} in flight`, (cluster) =>
      cluster.load("leader", STARTER_IN_FLIGHT, TURN_MS),
    );
    const urls = await Promise.all(clusters.map((cluster) => cluster.ask("leader", "serve")));
    const queries = await inTurns("queries over HTTP", async (_, at) => {
      const begun = performance.now();
      await sendQueries(`${urls[at]}/v1/queries/booking`, QUERIES);
      return { rate: (QUERIES * 1000) / (performance.now() - begun) };
    });
    return ["| in the starter's style | calls a second | ratio |", "|---|---|---|", ...commands, ...queries].join("\n");
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

function median(samples: readonly Pick<Sample, "rate">[]): number {
  return samples.map(({ rate }) => rate).sort((a, b) => a - b)[samples.length >> 1] ?? 0;
}

function row(name: string, rate: number, base: number): string {
  return `| ${name} | ${Math.round(rate)} | ${(rate / base).toFixed(2)} |`;
}

async function measure(cluster: Cluster, rounds: number, against: string | undefined): Promise<string> {
  const other = against === undefined ? undefined : await startCheckout(against);
  const compared = other === undefined ? [] : await compare(cluster, other, rounds).finally(() => other.stop());
  const url = await cluster.ask("leader", "serve");
  await loadByClient(url, WRITES / 10);
  const client = await loadByClient(url, WRITES);
  const server = (await runDurable({ clients: IN_FLIGHT, payload: PAYLOAD.length, writes: WRITES })).opsPerSec;
  const [none, local, remote]: [Sample[], Sample[], Sample[]] = [[], [], []];
  for (let round = 0; round < rounds; round++) {
    none.push(await load(cluster));
    local.push(await loadWithLocalWatchers(cluster));
    remote.push(await loadWithRemoteWatchers(cluster, url));
  }
  return [
    `| ${IN_FLIGHT} in flight | commands a second | ratio |`,
    "|---|---|---|",
    row("the server's HTTP writes", server, server),
    row("`connect`", client, server),
    row("at the leader, no watchers", median(none), median(none)),
    row(`with ${WATCHERS} watchers in its process`, median(local), median(none)),
    row(`with ${WATCHERS} watchers over HTTP`, median(remote), median(none)),
    ...compared,
  ].join("\n");
}

await runBenchmark(async () => {
  const { values } = parseArgs({
    options: {
      rounds: { type: "string", default: "5" },
      against: { type: "string" },
      costs: { type: "boolean" },
      starter: { type: "boolean" },
    },
  });
  const rounds = Number(values.rounds);
  if (!Number.isInteger(rounds) || rounds < 1) throw new BenchError("--rounds takes a whole number from 1 on");
  if (values.starter === true) return measureStarter(rounds, values.against);
  process.stdout.write(`${await measureCosts(rounds)}\n\n`);
  if (values.costs === true) return undefined;
  const cluster = await Cluster.start([process.execPath, MEMBER, "bytes"]);
  return measure(cluster, rounds, values.against).finally(() => cluster.stop());
});
