/** Runs the `metalraft` command for tests. process-cluster.ts builds clusters of its processes. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { readReport } from "../../../host/cli/serve/serve-report.js";
import { type Lifetime, untilTestEnds } from "./lifetime.js";

export const MAIN = fileURLToPath(new URL("../../../dist/host/cli/main.js", import.meta.url));
const PROGRAM = new URL("../../../dist/host/cli/program.js", import.meta.url).href;

/** Bound on waiting for a state, in ms: on a hang, not on speed. */
const TIMEOUT_MS = 90_000;
const POLL_MS = 20;

/** Little jitter: the tests wait for elections. The timeout is the default, because a busy machine deposes leaders at a shorter one. */
export const QUICK = ["--election-jitter", "300", "--heartbeat", "50"];
/**
 * Follows {@link QUICK} in tests that count on their leader and its responses. An overloaded machine pauses a process
 * for over a second, and may need longer than the default request timeout to hash a password.
 */
export const STEADY = ["--election-timeout", "2500", "--election-jitter", "1000", "--request-timeout", "60000"];

export function assertBuilt(): void {
  if (!existsSync(MAIN)) throw new Error(`${MAIN} is missing: run \`npm run build\` before these tests`);
}

/** A temporary directory that is removed at the end. */
export function temporaryDirectory(lifetime = untilTestEnds): string {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-integration-"));
  lifetime(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** The signal that ends a subcommand after a test. The nodes of a killed cluster would still write while their directory is removed. */
export function finalSignalOf(subcommand: string | undefined): NodeJS.Signals {
  return subcommand === "cluster" ? "SIGTERM" : "SIGKILL";
}

/** How a process ended. */
export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface CliOptions {
  /** File for standard error; collected here unless stated. */
  readonly log?: string;
  readonly cwd?: string;
  /** Variables beside those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether something will be typed. */
  readonly input?: boolean;
  /** The longest file the process may write, in blocks of 512 bytes. Not on Windows. */
  readonly fileBlocks?: number;
  /** How many files and connections the process may have open. Not on Windows. */
  readonly descriptors?: number;
  /** A script to run in place of the `metalraft` command. It gets no channel to this process. */
  readonly script?: string;
  /** The command that runs Node, in place of the Node of this process. */
  readonly node?: readonly string[];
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
    const { cwd, descriptors, fileBlocks, input = false, lifetime = untilTestEnds, log, script } = options;
    assertBuilt();
    const stderr = log === undefined ? "pipe" : openSync(log, "a");
    const node = [...(options.node ?? [process.execPath]), script ?? MAIN, ...args];
    const limits = [
      ...(fileBlocks === undefined ? [] : [`ulimit -f ${fileBlocks};`]),
      ...(descriptors === undefined ? [] : [`ulimit -n ${descriptors};`]),
    ];
    const limited = ["sh", "-c", `${limits.join(" ")} exec "$0" "$@"`, ...node];
    const [program = "", ...rest] = limits.length === 0 ? node : limited;
    // With a channel: should this process be killed, its nodes notice and stop.
    this.#child = spawn(program, rest, {
      stdio: [input ? "pipe" : "ignore", "pipe", stderr, ...(script === undefined ? ["ipc" as const] : [])],
      env: { ...process.env, ...options.env },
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
      this.kill(finalSignalOf(args[0]));
      await this.ended;
      if (!hasFailed) return;
      const errors = log === undefined ? this.#stderr : readFileSync(log, "utf8");
      process.stderr.write(`--- ${script ?? "metalraft"} ${args.join(" ")}\n${this.#stdout}${errors}\n`);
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
  ...["sim", "check", "inspect", "skip"],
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
    const before = { cwd: process.cwd(), exitCode: process.exitCode ?? 0 };
    const [stdout, stderr] = [capture(process.stdout), capture(process.stderr)];
    process.chdir(cwd);
    process.exitCode = 0;
    try {
      await runCommand(args);
      return { code: Number(process.exitCode ?? 0), stdout: stdout.text(), stderr: stderr.text() };
    } finally {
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

/**
 * The object that a command ends with under `--json`; it has to have succeeded.
 * @param args what it was, for the report
 */
export function jsonOf<T>(args: readonly string[], { code, stderr, stdout }: Ran): T {
  expect(code, `metalraft ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "");
}

/** How to wait, in ms. */
export interface Waiting {
  /** A bound on a hang. */
  readonly timeout?: number;
  /** Between two questions. */
  readonly pause?: number;
}

/** Asks again and again until there is a response. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | undefined> | T | undefined,
  { timeout: timeoutMs = TIMEOUT_MS, pause = POLL_MS }: Waiting = {},
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const response = await ask();
    if (response !== undefined) return response;
    if (performance.now() > deadline) throw new Error(`waited ${timeoutMs} ms in vain for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
