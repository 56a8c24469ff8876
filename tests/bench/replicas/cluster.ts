/** Three processes of one contestant. member.ts describes the lines that they answer. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../support/processes/ports.js";
import { BenchError, BUILT } from "../programs.js";

const ELECTION_MS = 60_000;

export type Role = "leader" | "follower";
export type Command = readonly [program: string, ...args: string[]];

export interface Sample {
  readonly commands: number;
  /** Commands a second. */
  readonly rate: number;
  /** Microseconds for a command, of all three processes. */
  readonly cpu: number;
  /** Latencies in ms. */
  readonly p50: number;
  readonly p99: number;
}

export class Cluster {
  private constructor(
    private readonly directory: string,
    private readonly members: readonly ReturnType<typeof startMember>[],
  ) {}

  static async start(command: Command): Promise<Cluster> {
    // Not the directory of temporary files, which may be in memory.
    mkdirSync(BUILT, { recursive: true });
    const directory = mkdtempSync(`${BUILT}/replicas-`);
    const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    return new Cluster(
      directory,
      [1, 2, 3].map((id) => startMember(command, id, directory, addresses)),
    );
  }

  async ask(role: Role, line: string): Promise<string> {
    for (const deadline = performance.now() + ELECTION_MS; performance.now() < deadline; await setTimeout(100)) {
      for (const member of this.members) if ((await member.ask("role")) === role) return member.ask(line);
    }
    throw new BenchError(`there is no ${role} after ${ELECTION_MS} ms`);
  }

  askAll(line: string): Promise<string[]> {
    return Promise.all(this.members.map((member) => member.ask(line)));
  }

  async load(role: Role, inFlight: number, ms: number): Promise<Sample> {
    const cpuTime = async () => (await this.askAll("cpu")).reduce((sum, time) => sum + Number(time), 0);
    const before = await cpuTime();
    const response = await this.ask(role, `load ${inFlight} ${ms}`);
    const [commands = 0, seconds = 0, p50 = 0, p99 = 0] = response.split(" ").map(Number);
    return { commands, rate: commands / seconds, cpu: ((await cpuTime()) - before) / commands, p50, p99 };
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.end()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function startMember([program, ...args]: Command, id: number, directory: string, addresses: readonly string[]) {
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
      if (done === true) throw new BenchError(`member ${id} of ${args.at(-1)} has ended: see its messages above`);
      return value;
    },
    async end(): Promise<void> {
      child.kill("SIGKILL");
      await closed;
    },
  };
}
