/** A `metalraft lock` with its guard and its job, and a rival that waits for the same lock. */

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { basename, join } from "node:path";
import { grantLease } from "../../../../host/cli/keys/leases.js";
import { acquire } from "../../../../host/cli/keys/wait-queue.js";
import { ClusterClient } from "../../../../host/client/cluster-client.js";
import { socketTransport } from "../../../../host/client/node-transport.js";
import { eventually, MAIN, temporaryDirectory } from "../../../support/processes/harness.js";
import type { Lifetime } from "../../../support/processes/lifetime.js";
import { Relay } from "../relay.js";

/** In seconds. SIGKILL comes a tenth of it before the lock expires, and a busy computer needs that time. */
export const TTL = 8;

/** Loaded into `lock`. SIGWINCH blocks its event loop for ever, and SIGURG sets its time of day back by an hour. */
const PRELOAD = `
require("node:fs").appendFileSync("log", "preloaded\\n");
process.on("SIGWINCH", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
const { now } = Date;
process.on("SIGURG", () => (Date.now = () => now() - 3600000));`;

/** Shell code that runs for ever, and handles signals at once. */
export const IDLE = "while :; do sleep 600 & wait $!; done";

export interface HolderOptions {
  /** The script of the job. `sh step.sh NAME` is a step that logs its start and each SIGTERM, which it survives. */
  readonly script: string;
  /** A program that runs the script. */
  readonly wrapper?: readonly string[];
  readonly ttl?: number;
  /** Further code that `lock` runs first. */
  readonly preload?: string;
  /** Whether the command is typed into an interactive shell. */
  readonly inTerminal?: boolean;
}

/** Signals a process, or with a negative number a group, unless it has ended. */
export function signal(pid: number | undefined, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, name);
  } catch {
    // It has ended.
  }
}

export function until(what: string, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  return eventually(what, async () => (await holds()) || undefined, { pause: 100, timeout: 60_000 });
}

interface Running {
  readonly pid: number;
  readonly command: string;
  /** Returns a field of proc_pid_status(5). */
  field(name: string): string;
}

/** Whether a field of proc_pid_status(5) has the signal with this number. */
const hasSignal = (mask: string, number: number) => ((BigInt(`0x0${mask}`) >> BigInt(number - 1)) & 1n) === 1n;

export class Holder {
  /** `lock`, or its terminal. It leads a process group. */
  readonly process: ChildProcessWithoutNullStreams;
  readonly ended: Promise<number | null>;
  output = "";
  readonly #name: string;
  readonly #client: ClusterClient<IncomingMessage>;

  private constructor(
    private readonly port: number,
    /** Between `lock` and the server. */
    readonly relay: Relay,
    private readonly directory: string,
    { inTerminal = false, preload = "", script, ttl = TTL, wrapper = [] }: HolderOptions,
  ) {
    this.#name = basename(directory);
    this.#client = new ClusterClient([{ host: "127.0.0.1", port }], socketTransport(), { timeout: 60_000 });
    writeFileSync(join(directory, "preload.cjs"), PRELOAD + preload);
    writeFileSync(join(directory, "job.sh"), script);
    writeFileSync(join(directory, "step.sh"), `trap "echo TERM $1 >> log" TERM; echo "started $1" >> log; ${IDLE}`);
    const flags = ["--ttl", `${ttl}`, "--node", relay.address];
    const args = [MAIN, "lock", this.#name, ...flags, "--", ...wrapper, "sh", "job.sh"];
    const env = { ...process.env, NODE_OPTIONS: "--require ./preload.cjs", HISTFILE: "", SHELL: "/bin/sh" };
    const options = { cwd: directory, detached: true, env };
    this.process = inTerminal
      ? spawn("script", ["-qfc", "bash --norc -i", "/dev/null"], options)
      : spawn(process.execPath, args, options);
    if (inTerminal) this.type(`'${[process.execPath, ...args].join("' '")}'; echo "status $?"\n`);
    for (const stream of [this.process.stdout, this.process.stderr]) stream.on("data", (text) => (this.output += text));
    this.ended = once(this.process, "exit").then(([status]) => status);
  }

  /** Starts `lock`, and waits for nothing. Each holder has a lock of its own. */
  static async start(port: number, lifetime: Lifetime, options: HolderOptions): Promise<Holder> {
    const relay = await Relay.start(port, lifetime);
    const holder = new Holder(port, relay, realpathSync(temporaryDirectory(lifetime)), options);
    lifetime(() =>
      until("the end of all processes", () => holder.all().map(({ pid }) => signal(pid, "SIGKILL")).length === 0),
    );
    return holder;
  }

  type(text: string): void {
    this.process.stdin.write(text);
  }

  get hasEnded(): boolean {
    return this.process.exitCode !== null || this.process.signalCode !== null;
  }

  /** The lines that the job has logged. */
  get log(): string[] {
    const file = join(this.directory, "log");
    return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
  }

  logged(...lines: string[]): Promise<boolean> {
    return until(lines.join(", "), () => lines.every((line) => this.log.includes(line)));
  }

  /**
   * All processes of this holder that can still run. They are found by their working directory, so the verdict does not
   * depend on how the product finds them.
   */
  all(): Running[] {
    return readdirSync("/proc").flatMap((name) => {
      try {
        if (!(Number(name) > 0) || readlinkSync(`/proc/${name}/cwd`) !== this.directory) return [];
        const command = readFileSync(`/proc/${name}/cmdline`, "utf8").replaceAll("\0", " ").trim();
        const status = readFileSync(`/proc/${name}/status`, "utf8");
        const field = (key: string) => new RegExp(`^${key}:\\s*(\\S*)`, "m").exec(status)?.[1] ?? "";
        return hasSignal(field("ShdPnd"), 9) || command === "" ? [] : [{ pid: Number(name), command, field }];
      } catch {
        return [];
      }
    });
  }

  job(): Running[] {
    return this.all().filter(({ command }) => /^(sh (job|step)\.sh|sleep|timeout|setsid|env)\b/.test(command));
  }

  guards(): Running[] {
    return this.all().filter(({ command }) => command.endsWith("job-guard-main.js"));
  }

  /** Waits until a guard other than `former` runs and handles SIGHUP, and `lock` is done with its start. */
  async guard(former?: number): Promise<number | undefined> {
    let guard: Running | undefined;
    await until("a guard", () => {
      const state = this.all()
        .find(({ pid }) => pid === this.process.pid)
        ?.field("State");
      guard = this.guards().find(({ field, pid }) => pid !== former && field("State") !== "T");
      return this.hasEnded || (state === "S" && hasSignal(guard?.field("SigCgt") ?? "", 1));
    });
    return guard?.pid;
  }

  /** Waits until `lock` has joined the wait queue. */
  queued(): Promise<boolean> {
    return eventually("the key of the lock", async () => {
      const response = await fetch(`http://127.0.0.1:${this.port}/v1/keys?prefix=${this.#name}/`);
      return this.hasEnded || (await response.json()).keys.length > 0 || undefined;
    });
  }

  /** Takes the lock as a second client. Returns the commands of the job that still run at that moment. */
  async rival(): Promise<string[]> {
    // The server may be down.
    const retried = <T>(what: string, ask: () => Promise<T>) => eventually(what, () => ask().catch(() => undefined));
    const { id } = await retried("a lease", () => grantLease(this.#client, 600));
    await retried("the lock", () => acquire(this.#client, this.#name, id, () => {}, AbortSignal.timeout(90_000)));
    return this.job().map(({ command }) => command);
  }
}
