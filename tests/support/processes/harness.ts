/** Real processes for tests: `metalraft serve` nodes on loopback with data in a temporary directory. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { CLIENT, filesOf } from "../../../host/cli/certs/certs-directory.js";
import { readReport } from "../../../host/cli/serve/serve-report.js";
import { HOST, HttpClient } from "./http-client.js";
import { type Lifetime, untilTestEnds } from "./lifetime.js";
import { freePort } from "./ports.js";

export const MAIN = fileURLToPath(new URL("../../../dist/host/cli/main.js", import.meta.url));
const PROGRAM = new URL("../../../dist/host/cli/program.js", import.meta.url).href;
const CLIENT_OF_COMMANDS = new URL("../../../dist/host/client/admin-client.js", import.meta.url).href;

/** Bound on waiting for a state, in ms: on a hang, not on speed. */
const PATIENCE_MS = 25_000;
const POLL_MS = 20;

/** Short election times: the tests wait for elections. */
export const QUICK = ["--election-timeout", "300", "--election-jitter", "300", "--heartbeat", "50"];

export function assertBuilt(): void {
  if (!existsSync(MAIN)) throw new Error(`${MAIN} is missing: run \`npm run build\` before these tests`);
}

/** A temporary directory that is removed at the end. */
export function temporaryDirectory(lifetime = untilTestEnds): string {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-integration-"));
  lifetime(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** How a process ended. */
export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface CliOptions {
  /** File for standard error; gathered here unless stated. */
  readonly log?: string;
  readonly cwd?: string;
  /** Whether something will be typed. */
  readonly input?: boolean;
  /** The longest file the process may write, in blocks of 512 bytes. Not on Windows. */
  readonly fileBlocks?: number;
  /** How many files and connections the process may have open. Not on Windows. */
  readonly descriptors?: number;
  /** When it is killed at the latest; when the test ends unless stated. */
  readonly lifetime?: Lifetime;
}

/** A running `metalraft` process. Killed at the end; what it wrote is shown if a test has failed. */
export class CliProcess {
  readonly ended: Promise<Ended>;
  readonly #child: ChildProcess;
  #stdout = "";
  #stderr = "";
  #isServing = false;
  #hasEnded = false;

  constructor(args: readonly string[], options: CliOptions = {}) {
    const { cwd, descriptors, fileBlocks, input = false, lifetime = untilTestEnds, log } = options;
    assertBuilt();
    const stderr = log === undefined ? "pipe" : openSync(log, "a");
    const node = [process.execPath, MAIN, ...args];
    const limits = [
      ...(fileBlocks === undefined ? [] : [`ulimit -f ${fileBlocks};`]),
      ...(descriptors === undefined ? [] : [`ulimit -n ${descriptors};`]),
    ];
    const limited = ["sh", "-c", `${limits.join(" ")} exec "$0" "$@"`, ...node];
    const [program = "", ...rest] = limits.length === 0 ? node : limited;
    // With a channel: should this process be killed, its nodes notice and stop.
    this.#child = spawn(program, rest, {
      stdio: [input ? "pipe" : "ignore", "pipe", stderr, "ipc"],
      ...(cwd === undefined ? {} : { cwd }),
    });
    if (typeof stderr === "number") closeSync(stderr);
    this.#child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.#stdout += text;
    });
    this.#child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr += text;
    });
    this.#child.on("message", (message) => {
      if (readReport(message)?.kind === "serving") this.#isServing = true;
    });
    this.#child.once("exit", () => {
      this.#hasEnded = true;
    });
    this.ended = new Promise((resolve, reject) => {
      this.#child.once("error", reject);
      this.#child.once("close", (code, signal) => resolve({ code, signal }));
    });
    lifetime(async (hasFailed) => {
      this.kill("SIGKILL");
      await this.ended;
      if (!hasFailed) return;
      const errors = log === undefined ? this.#stderr : readFileSync(log, "utf8");
      process.stderr.write(`--- metalraft ${args.join(" ")}\n${this.#stdout}${errors}\n`);
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Whether it is a node that has yet to say that it serves. Until then, asking it only takes time from it. */
  get isStarting(): boolean {
    return !this.#isServing && !this.#hasEnded;
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr;
  }

  type(line: string): void {
    this.#child.stdin?.write(`${line}\n`);
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}

/** A command that has ended. */
export interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the command to its end, in a process of its own. */
export async function runProcess(args: readonly string[], options: CliOptions = {}): Promise<Ran> {
  const child = new CliProcess(args, options);
  const { code } = await child.ended;
  return { code, stdout: child.stdout, stderr: child.stderr };
}

/** Commands that end by themselves and leave nothing behind in the process that runs them. */
const HARMLESS = new Set([
  ...["sim", "check", "inspect"],
  ...["status", "members", "add", "remove", "replace", "promote", "transfer", "snapshot"],
  ...["get", "put", "del", "lease", "txn"],
  ...["user", "role", "auth", "backup", "restore"],
]);

/** Flags that hold for all requests of a process, from then on. */
const OF_THE_PROCESS = ["--certs", "--ca"];

/**
 * Runs the command to its end. A harmless one runs in this process, because starting another one takes longer than most
 * commands.
 */
export function runCli(args: readonly string[], options: CliOptions = {}): Promise<Ran> {
  const [name = ""] = args;
  const isPlain =
    Object.keys(options).every((option) => option === "cwd") && !args.some((flag) => OF_THE_PROCESS.includes(flag));
  const isHarmless = HARMLESS.has(name) || args.includes("--help");
  return isPlain && isHarmless ? runHere(args, options.cwd) : runProcess(args, options);
}

/** Output and exit status belong to the whole process, so one command runs at a time. */
let lastRun: Promise<unknown> = Promise.resolve();

function runHere(args: readonly string[], cwd = process.cwd()): Promise<Ran> {
  const run = lastRun.then(async () => {
    assertBuilt();
    // As it was built: its workers are files beside it.
    const { runCommand }: typeof import("../../../host/cli/program.js") = await import(PROGRAM);
    const { logInAs }: typeof import("../../../host/client/admin-client.js") = await import(CLIENT_OF_COMMANDS);
    const before = { cwd: process.cwd(), exitCode: process.exitCode };
    const [stdout, stderr] = [capture(process.stdout), capture(process.stderr)];
    process.chdir(cwd);
    process.exitCode = undefined;
    try {
      await runCommand(args);
      return { code: Number(process.exitCode ?? 0), stdout: stdout.text(), stderr: stderr.text() };
    } finally {
      logInAs(undefined);
      process.chdir(before.cwd);
      process.exitCode = before.exitCode;
      stdout.end();
      stderr.end();
    }
  });
  lastRun = run.catch(() => undefined);
  return run;
}

/** Takes what is written to a stream, until the end. */
function capture(stream: NodeJS.WriteStream): { text(): string; end(): void } {
  const { write } = stream;
  const pieces: string[] = [];
  stream.write = (piece: string | Uint8Array, ...rest: unknown[]) => {
    pieces.push(typeof piece === "string" ? piece : Buffer.from(piece).toString("utf8"));
    const done = rest.find((one) => typeof one === "function");
    if (done !== undefined) process.nextTick(done);
    return true;
  };
  return {
    text: () => pieces.join(""),
    end: () => {
      stream.write = write;
    },
  };
}

/** The object that a command ends with under `--json`; it has to have succeeded. @param args what it was, for the report */
export function jsonOf<T>(args: readonly string[], { code, stderr, stdout }: Ran): T {
  expect(code, `metalraft ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "");
}

/** How to wait, in ms. */
export interface Waiting {
  /** A bound on a hang. */
  readonly patience?: number;
  /** Between two questions. */
  readonly pause?: number;
}

/** Asks again and again until there is a response. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | undefined> | T | undefined,
  { patience = PATIENCE_MS, pause = POLL_MS }: Waiting = {},
): Promise<T> {
  const deadline = performance.now() + patience;
  for (;;) {
    const response = await ask();
    if (response !== undefined) return response;
    if (performance.now() > deadline) throw new Error(`waited ${patience} ms in vain for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

/** What the tests read of a status. */
export interface Status {
  readonly id: number;
  readonly leader: number;
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly keys: number;
}

/** A node's status over HTTP, undefined while it does not answer. */
export async function askStatus(http: HttpClient, port: number): Promise<Status | undefined> {
  const reply = await http.send(port, "GET", "/v1/status");
  return reply.kind === "reply" && reply.status === 200 ? JSON.parse(reply.body.toString("utf8")) : undefined;
}

/** Waits until these nodes have applied the same, all there is. */
export function nodesSettle(
  ids: readonly number[],
  statusOf: (id: number) => Promise<Status | undefined>,
): Promise<Status[]> {
  return eventually("all nodes to apply everything", async () => {
    const found = await Promise.all(ids.map(statusOf));
    const statuses = found.filter((status) => status !== undefined);
    const last = Math.max(...statuses.map(({ lastIndex }) => lastIndex));
    return statuses.length === ids.length && statuses.every(({ applied }) => applied === last) ? statuses : undefined;
  });
}

export interface ServeMember {
  readonly id: number;
  readonly raft: number;
  readonly http: number;
}

/** What the client of a directory of certificates trusts and shows. */
export function clientOf(certs: string): { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer } {
  const { ca, cert, key } = filesOf(certs, CLIENT);
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

/** Nodes of one cluster, each a process. */
export class ServeCluster {
  readonly #processes = new Map<number, CliProcess>();

  private constructor(
    readonly directory: string,
    readonly members: readonly ServeMember[],
    readonly http: HttpClient,
    private readonly flags: readonly string[],
    private readonly lifetime: Lifetime,
  ) {}

  /**
   * Plans a cluster; nothing runs yet. With `--certs` among the flags, requests to it are those of the client in that
   * directory.
   */
  static async plan(size: number, flags: readonly string[] = [], lifetime = untilTestEnds): Promise<ServeCluster> {
    const directory = temporaryDirectory(lifetime);
    const members: ServeMember[] = [];
    for (let id = 1; id <= size; id++) members.push({ id, raft: await freePort(), http: await freePort() });
    const certs = flags[flags.indexOf("--certs") + 1];
    const http = new HttpClient(flags.includes("--certs") && certs !== undefined ? clientOf(certs) : undefined);
    lifetime(() => http.close());
    return new ServeCluster(directory, members, http, [...QUICK, ...flags], lifetime);
  }

  /** Plans a cluster and starts it. Every node answers by then. */
  static async start(size: number, flags: readonly string[] = [], lifetime = untilTestEnds): Promise<ServeCluster> {
    const cluster = await ServeCluster.plan(size, flags, lifetime);
    const nodes = cluster.members.map(({ id }) => cluster.startNode(id));
    await cluster.leader();
    await eventually("all nodes to serve", async () => !nodes.some(({ isStarting }) => isStarting) || undefined);
    return cluster;
  }

  get ids(): number[] {
    return this.members.map(({ id }) => id);
  }

  arguments(id: number): string[] {
    const members = this.members.flatMap(({ id: other, raft, http }) => [
      "--member",
      `${other}=${HOST}:${raft},http=${HOST}:${http}`,
    ]);
    const data = join(this.directory, `node-${id}`);
    return ["serve", "--id", String(id), "--cluster", "integration", "--data", data, ...members, ...this.flags];
  }

  startNode(id: number, options: CliOptions = {}): CliProcess {
    const log = join(this.directory, `node-${id}.log`);
    const started = new CliProcess(this.arguments(id), { log, lifetime: this.lifetime, ...options });
    this.#processes.set(id, started);
    return started;
  }

  process(id: number): CliProcess {
    const found = this.#processes.get(id);
    if (found === undefined) throw new RangeError(`node ${id} was never started`);
    return found;
  }

  /** Ends a node's process with a signal and waits until it is gone. */
  async end(id: number, signal: NodeJS.Signals): Promise<Ended> {
    const ending = this.process(id);
    ending.kill(signal);
    return await ending.ended;
  }

  port(id: number): number {
    const member = this.members.find((other) => other.id === id);
    if (member === undefined) throw new RangeError(`there is no node ${id}`);
    return member.http;
  }

  /** A node's status, undefined while it does not answer. */
  async status(id: number): Promise<Status | undefined> {
    return this.#processes.get(id)?.isStarting === true ? undefined : await askStatus(this.http, this.port(id));
  }

  /** The leader, as soon as a majority agrees on one. */
  leader(): Promise<number> {
    return eventually("a leader", async () => {
      const statuses = await Promise.all(this.ids.map((id) => this.status(id)));
      for (const id of this.ids) {
        const followers = statuses.filter((status) => status?.leader === id);
        const itself = statuses.find((status) => status?.id === id);
        if (followers.length * 2 > this.ids.length && itself?.role === "LEADER") return id;
      }
      return undefined;
    });
  }

  /** Waits until all nodes have applied the same, all there is. */
  settled(): Promise<Status[]> {
    return eventually("all nodes to apply everything", async () => {
      const statuses = (await Promise.all(this.ids.map((id) => this.status(id)))).filter(
        (status) => status !== undefined,
      );
      const [first] = statuses;
      const same = statuses.every(
        (status) => status.applied === first?.lastIndex && status.lastIndex === first.lastIndex,
      );
      return statuses.length === this.ids.length && same ? statuses : undefined;
    });
  }
}
