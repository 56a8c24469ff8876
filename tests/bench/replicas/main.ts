/**
 * `npm run bench -- --replicas [--seconds N] [--without-peers]`: commands a second of three durable processes on loopback, with commands of 128 bytes.
 * The same load runs on replicas, on bare nodes, on hashicorp/raft and on dragonboat. All sync before they acknowledge. The programs of the
 * last two are in peers/, with their versions pinned.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { freePorts } from "../../support/processes/ports.js";
import { BenchError, BUILT, build, expectTools, runBenchmark } from "../programs.js";

const IN_FLIGHT = [1, 64, 1024] as const;
const STATE_MB = 100;
const ELECTION_MS = 60_000;
const MEMBER = fileURLToPath(new URL("member.js", import.meta.url));
const PEERS = `${BUILT}/replica-peers`;

type Role = "leader" | "follower";

interface System {
  readonly name: string;
  readonly command: readonly [program: string, ...args: string[]];
  /** Where it takes commands. */
  readonly roles: readonly Role[];
}

const OWN: readonly System[] = [
  { name: "startReplica", command: [process.execPath, MEMBER, "replica"], roles: ["leader", "follower"] },
  { name: "RaftNode", command: [process.execPath, MEMBER, "node"], roles: ["leader"] },
];
const OTHERS: readonly System[] = [
  { name: "hashicorp/raft with raft-wal", command: [PEERS, "hashicorp"], roles: ["leader"] },
  // Its followers take commands too, but may fail to complete one under this load, and the member does not retry.
  { name: "dragonboat", command: [PEERS, "dragonboat"], roles: ["leader"] },
];

function startMember(
  { command: [program, ...args], name }: System,
  id: number,
  directory: string,
  addresses: readonly string[],
) {
  const child = spawn(program, [...args, String(id), `${directory}/${id}`, ...addresses], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const closed = once(child, "close");
  child.stdin.on("error", () => undefined);
  return {
    async ask(line: string): Promise<string> {
      child.stdin.write(`${line}\n`);
      const { done, value } = await lines.next();
      if (done === true) throw new BenchError(`member ${id} of ${name} has ended: see its messages above`);
      return value;
    },
    async end(): Promise<void> {
      child.kill("SIGKILL");
      await closed;
    },
  };
}

type Member = ReturnType<typeof startMember>;

async function findMember(members: readonly Member[], role: Role): Promise<Member> {
  for (const deadline = performance.now() + ELECTION_MS; performance.now() < deadline; await setTimeout(100)) {
    for (const member of members) if ((await member.ask("role")) === role) return member;
  }
  throw new BenchError(`there is no ${role} after ${ELECTION_MS} ms`);
}

/** Prints a line for each role. */
async function measure(system: System, ms: number): Promise<void> {
  // Not the directory of temporary files, which may be in memory.
  mkdirSync(BUILT, { recursive: true });
  const directory = mkdtempSync(`${BUILT}/replicas-`);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = [1, 2, 3].map((id) => startMember(system, id, directory, addresses));
  try {
    for (const role of system.roles) {
      const rates: string[] = [];
      for (const inFlight of IN_FLIGHT) {
        const member = await findMember(members, role);
        // The first third warms up.
        await member.ask(`load ${inFlight} ${Math.ceil(ms / 2)}`);
        rates.push(Math.round(Number(await member.ask(`load ${inFlight} ${ms}`))).toLocaleString("en-US"));
      }
      printLine(`${system.name}, at the ${role}`, rates);
    }
    if (system === OWN[0])
      process.stdout.write(`  ${await (await findMember(members, "leader")).ask(`snapshot ${STATE_MB}`)}\n`);
  } finally {
    await Promise.all(members.map((member) => member.end()));
    rmSync(directory, { recursive: true, force: true });
  }
}

function printLine(name: string, cells: readonly string[]): void {
  process.stdout.write(`${name.padEnd(46)}${cells.map((cell) => cell.padStart(16)).join("")}\n`);
}

await runBenchmark(async () => {
  const { values } = parseArgs({
    options: { seconds: { type: "string", default: "4" }, "without-peers": { type: "boolean" } },
  });
  const ms = Math.round(1000 * Number(values.seconds));
  if (!(ms > 0)) throw new BenchError(`--seconds is ${values.seconds}: give a number above 0`);
  const others = values["without-peers"] === true ? [] : OTHERS;
  if (others.length > 0) {
    expectTools("go");
    // Neither needs C.
    process.env["CGO_ENABLED"] = "0";
    build("replicas/peers", "go", ["build", "-o", PEERS, "."]);
  }
  printLine(
    "commands a second",
    IN_FLIGHT.map((count) => `${count} in flight`),
  );
  for (const system of [...OWN, ...others]) await measure(system, ms);
  return undefined;
});
