/**
 * Plays a reader of the guide: types its commands into a shell, and runs its programs, in a project that has the package. Each
 * address of the guide becomes a free port on loopback.
 */

import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { transformSync } from "esbuild";
import { expect, onTestFinished } from "vitest";
import { makeProject } from "../../support/processes/example.js";
import { eventually, finalSignalOf, MAIN } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { freePort } from "../../support/processes/ports.js";
import { type Command, shapeOf } from "./snippets.js";

/** An IPv4 address with or without a port, or the option `port` of a program. */
const ADDRESS = /\b\d+\.\d+\.\d+\.\d+(?::\d+)?|(?<=\bport: )\d+/g;
/** The node that commands ask by default. */
const DEFAULT_NODE = "127.0.0.1:8101";
/** The response to every prompt for a password. */
export const PASSWORD = "correct horse";
const PROMPT = /(password|again)[^\n]*: ?$/i;
/** The last line of the start, for each command that keeps running. */
const STARTED = /"event":"(started|waiting-to-join)"|Ctrl-C|ready to serve client requests/;
const KEEPS_RUNNING = /^(metalraft (serve|cluster)|etcd) /;

interface Shell {
  /** Standard output and error. */
  output: string;
  /** Undefined while it runs. */
  status: number | null | undefined;
  readonly ended: Promise<void>;
  stop(signal: NodeJS.Signals): Promise<void>;
}

export class Reader {
  readonly directory: string;
  readonly #ports = new Map<string, number>();
  /** The `export` lines so far. Each command has a shell of its own, which repeats them. */
  readonly #exports: string[] = [];
  /** The commands that keep running, in the order of their starts. */
  readonly servers: Shell[] = [];

  /** @param packages the project's other packages: paths, by name */
  constructor(packages: Readonly<Record<string, string>> = {}) {
    this.directory = makeProject(packages);
    mkdirSync(join(this.directory, "bin"));
    this.write("bin/metalraft", `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`);
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.directory, file), text, { mode: 0o700 });
  }

  /** The port on loopback that stands for an address of the guide. */
  async port(address: string): Promise<number> {
    const port = this.#ports.get(address) ?? (await freePort());
    this.#ports.set(address, port);
    return port;
  }

  /** The text with this machine's addresses. */
  async localized(text: string): Promise<string> {
    const isHost = (address: string) => /^[\d.]+\.\d+$/.test(address);
    for (const address of text.match(ADDRESS) ?? []) if (!isHost(address)) await this.port(address);
    return text.replace(ADDRESS, (address) => {
      if (isHost(address)) return HOST;
      return `${address.includes(":") ? `${HOST}:` : ""}${this.#ports.get(address)}`;
    });
  }

  /** Starts the cluster of `npm start`. */
  async startCluster(): Promise<void> {
    const [http, raft] = [await freePort(3), await freePort(3)];
    for (const n of [0, 1, 2]) this.#ports.set(`127.0.0.1:${8101 + n}`, http + n);
    await this.type(`metalraft cluster --http-port ${http} --raft-port ${raft}`);
  }

  /**
   * Types commands one after the other. Each has to succeed, and to print the lines that the page shows. Servers keep running.
   * @returns the output of the last one
   */
  async type(...commands: readonly (Command | string)[]): Promise<string> {
    let output = "";
    for (const command of commands) output = await this.#type(command, 0);
    return output;
  }

  /** Types a command that has to end with exit status 1. */
  typeFailing(command: Command | string): Promise<string> {
    return this.#type(command, 1);
  }

  /** Waits until the latest server knows a leader. A person types more slowly than a node elects one. */
  async elected(): Promise<void> {
    await eventually("a leader", () => this.servers.at(-1)?.output.includes("leader-changed") || undefined);
  }

  /** Stops all servers, as Ctrl-C does. */
  async stopServers(): Promise<void> {
    await Promise.all(this.servers.splice(0).map((server) => server.stop("SIGTERM")));
  }

  /**
   * Runs pieces of JavaScript or TypeScript as one module.
   * @returns its output
   */
  async run(...pieces: readonly string[]): Promise<string> {
    this.write("program.mjs", transformSync(await this.localized(pieces.join("\n")), { loader: "ts" }).code);
    return (await this.type(`"${process.execPath}" program.mjs`)).trim();
  }

  async #type(command: Command | string, status: number): Promise<string> {
    const { line, shown } = typeof command === "string" ? { line: command, shown: [] } : command;
    const local = (await this.localized(line)).replace(/^(npm run cli --|npx metalraft)/, "metalraft");
    const shell = await this.#start(local);
    if (KEEPS_RUNNING.test(local)) {
      this.servers.push(shell);
      await eventually(line, () => STARTED.test(shell.output) || shell.status);
      expect(shell.status, `${line}\n${shell.output}`).toBeUndefined();
      return shell.output;
    }
    await shell.ended;
    expect(shell.status, `${line}\n${shell.output}`).toBe(status);
    if (local.startsWith("export ")) this.#exports.push(local);
    for (const text of shown) if (text !== "...") expect(shapeOf(shell.output), line).toContain(shapeOf(text));
    return shell.output;
  }

  async #start(line: string): Promise<Shell> {
    const env = {
      PATH: `${join(this.directory, "bin")}${delimiter}${process.env["PATH"]}`,
      HOME: this.directory,
      SHELL: "/bin/sh",
      METALRAFT_NODE: await this.localized(DEFAULT_NODE),
      // A busy machine must not cause an election between two commands.
      METALRAFT_ELECTION_TIMEOUT: "3s",
      METALRAFT_REQUEST_TIMEOUT: "20s",
    };
    const lines = [...this.#exports, line].join("\n");
    // `script` gives the command a terminal, on which it can ask for a password or a confirmation.
    const options = { cwd: this.directory, env, detached: true };
    const child = KEEPS_RUNNING.test(line)
      ? spawn("sh", ["-c", lines], options)
      : spawn("script", ["--quiet", "--return", "--command", lines, "/dev/null"], options);
    const shell: Shell = {
      output: "",
      status: undefined,
      ended: new Promise((resolve, reject) => {
        child.once("error", reject).once("close", (code) => {
          shell.status = code;
          resolve();
        });
      }),
      stop: (signal) => {
        if (shell.status === undefined && child.pid !== undefined) process.kill(-child.pid, signal);
        return shell.ended;
      },
    };
    const collect = (text: string) => {
      shell.output += stripVTControlCharacters(text).replaceAll("\r", "");
      if (PROMPT.test(shell.output)) child.stdin.write(`${PASSWORD}\n`);
      else if (shell.output.endsWith("[y/N] ")) child.stdin.write("y\n");
    };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", collect);
    child.stdin.on("error", () => undefined);
    onTestFinished(async ({ task }) => {
      await shell.stop(finalSignalOf(KEEPS_RUNNING.exec(line)?.[2]));
      if (task.result?.state === "fail") process.stderr.write(`--- ${line}\n${shell.output}\n`);
    });
    return shell;
  }
}
