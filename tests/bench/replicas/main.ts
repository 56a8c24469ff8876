/**
 * `npm run bench -- --replicas`: three durable processes on loopback, with commands of 128 bytes. The same load runs on replicas, on bare
 * nodes, on hashicorp/raft and on dragonboat. All sync before they acknowledge. The programs of the last two are in peers/, with their versions
 * pinned. The contestants warm up, and then take turns, so that a slow minute of the machine hits them all.
 *
 * docs/reference/performance.md lists the flags.
 */

import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { BenchError, BUILT, build, expectTools, runBenchmark, SQLITE_DRIVER } from "../programs.js";
import { Cluster, type Command, type Role, type Sample } from "./cluster.js";

const STATE_MB = 100;
/** A rate is steady when the last turns are within this share of their best. Two may agree while the compiler is still at work. */
const STEADY = 0.15;
const STEADY_TURNS = 3;
const MEMORY_LINES = 10;
const MEMBER = fileURLToPath(new URL("member.js", import.meta.url));
const PEERS = `${BUILT}/replica-peers`;

interface Contestant {
  readonly name: string;
  /** Contestants with the same command share a cluster. */
  readonly command: Command;
  /** Where it takes commands. */
  readonly role: Role;
}

const own = (kind: string): Command => [process.execPath, "--expose-gc", MEMBER, kind];
const [BYTES, SQLITE] = [own("bytes"), own("sqlite")];
const CONTESTANTS: readonly Contestant[] = [
  { name: "startReplica, bytes", command: BYTES, role: "leader" },
  { name: "startReplica, at a follower", command: BYTES, role: "follower" },
  { name: "startReplica, an object", command: own("object"), role: "leader" },
  { name: "startReplica, SQLite", command: SQLITE, role: "leader" },
  { name: "RaftNode", command: own("node"), role: "leader" },
  { name: "hashicorp/raft with raft-wal", command: [PEERS, "hashicorp"], role: "leader" },
  // Its followers take commands too, but may fail to complete one under this load, and the member does not retry.
  { name: "dragonboat", command: [PEERS, "dragonboat"], role: "leader" },
];

const isPeer = ({ command }: Contestant) => command[0] === PEERS;
const whole = (value: number) => Math.round(value).toLocaleString("en-US");
const clusters = new Map<Command, Cluster>();

async function clusterOf(command: Command): Promise<Cluster> {
  const cluster = clusters.get(command) ?? (await Cluster.start(command));
  clusters.set(command, cluster);
  return cluster;
}

function readFlags() {
  const { values } = parseArgs({
    options: {
      seconds: { type: "string", default: "1" },
      rounds: { type: "string", default: "5" },
      "warm-ups": { type: "string", default: "8" },
      "in-flight": { type: "string", default: "1024,64,1" },
      only: { type: "string", default: "" },
      "without-peers": { type: "boolean" },
      memory: { type: "string" },
    },
  });
  const positive = (flag: string, text: string, scale = 1) => {
    if (Number(text) > 0 && Number.isFinite(Number(text))) return Math.ceil(scale * Number(text));
    throw new BenchError(`--${flag} is ${text}: give a number above 0`);
  };
  const named = CONTESTANTS.filter(({ name }) => values.only.split(",").some((word) => name.includes(word)));
  if (named.length === 0)
    throw new BenchError(`--only is ${values.only}: give words of the rows, such as bytes,dragonboat`);
  return {
    ms: positive("seconds", values.seconds, 1000),
    rounds: positive("rounds", values.rounds),
    warmUps: positive("warm-ups", values["warm-ups"]),
    loads: values["in-flight"].split(",").map((count) => positive("in-flight", count)),
    contestants: named.filter((one) => values["without-peers"] !== true || !isPeer(one)),
    takesSnapshot: values.only === "",
    memory: values.memory === undefined ? undefined : positive("memory", values.memory),
  };
}

type Flags = ReturnType<typeof readFlags>;

/** @returns whether the rate became steady */
async function warmUp(turn: () => Promise<Sample>, maxTurns: number): Promise<boolean> {
  for (const rates: number[] = []; rates.length < maxTurns; ) {
    rates.push((await turn()).rate);
    const last = rates.slice(-STEADY_TURNS);
    if (last.length === STEADY_TURNS && Math.min(...last) >= (1 - STEADY) * Math.max(...last)) return true;
  }
  return false;
}

function median(samples: readonly Sample[], field: keyof Sample): number {
  const sorted = samples.map((sample) => sample[field]).sort((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

async function compare(
  contestants: readonly Contestant[],
  inFlight: number,
  { ms, rounds, warmUps }: Flags,
): Promise<void> {
  const rows = [];
  for (const contestant of contestants) {
    const cluster = await clusterOf(contestant.command);
    const turn = () => cluster.load(contestant.role, inFlight, ms);
    rows.push({ ...contestant, turn, isSteady: await warmUp(turn, warmUps), samples: [] as Sample[] });
  }
  for (let round = 0; round < rounds; round++) {
    for (const { samples, turn } of round % 2 === 0 ? rows : rows.toReversed()) samples.push(await turn());
  }
  const fastestPeer = Math.max(...rows.filter(isPeer).map(({ samples }) => median(samples, "rate")));
  printLine(`${whole(inFlight)} in flight, medians of ${rounds}`, [
    "commands/s",
    "of faster peer",
    "CPU us/command",
    "p50 ms",
    "p99 ms",
  ]);
  for (const { isSteady, name, samples } of rows) {
    const rate = median(samples, "rate");
    printLine(`  ${name}${isSteady ? "" : " (not steady)"}`, [
      whole(rate),
      fastestPeer > 0 ? (rate / fastestPeer).toFixed(2) : "-",
      median(samples, "cpu").toFixed(1),
      median(samples, "p50").toFixed(2),
      median(samples, "p99").toFixed(2),
    ]);
  }
}

async function compareAll(flags: Flags): Promise<void> {
  const contestants = flags.contestants.filter(({ command }) => command !== SQLITE || existsSync(SQLITE_DRIVER));
  if (contestants.length < flags.contestants.length)
    process.stderr.write("SQLite is left out: `npm run test:all -- runtimes` installs its driver\n");
  if (contestants.some(isPeer)) {
    expectTools("go");
    // Neither needs C.
    process.env["CGO_ENABLED"] = "0";
    build("replicas/peers", "go", ["build", "-o", PEERS, "."]);
  }
  for (const inFlight of flags.loads) await compare(contestants, inFlight, flags);
  if (flags.takesSnapshot) printLine(await (await clusterOf(BYTES)).ask("leader", `snapshot ${STATE_MB}`), []);
}

async function watchMemory(commands: number, { loads, ms }: Flags): Promise<void> {
  const cluster = await clusterOf(BYTES);
  printLine("MB live / resident, after commands", ["member 1", "member 2", "member 3"]);
  for (let done = 0, line = 1; done < commands; line++) {
    do done += (await cluster.load("leader", Math.max(...loads), ms)).commands;
    while (done < (commands * line) / MEMORY_LINES);
    printLine(`  ${whole(done)}`, await cluster.askAll("memory"));
  }
}

function printLine(name: string, cells: readonly string[]): void {
  process.stdout.write(`${name.padEnd(44)}${cells.map((cell) => cell.padStart(16)).join("")}\n`);
}

await runBenchmark(async () => {
  const flags = readFlags();
  try {
    await (flags.memory === undefined ? compareAll(flags) : watchMemory(flags.memory, flags));
  } finally {
    await Promise.all([...clusters.values()].map((cluster) => cluster.stop()));
  }
  return undefined;
});
