/** A user's terminal, in which projects are created, really installed by npm, and run. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect, vi } from "vitest";
import { applyChanges } from "../../../host/cli/init/changes.js";
import { RUNTIMES_DIRECTORY } from "../../../host/tools/testing/runtimes.mjs";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { untilTestEnds } from "../../support/processes/lifetime.js";

/** A bound on hanging, in ms. */
export const TIMEOUT = 120_000;
const COMPILED_DRIVER = "node_modules/better-sqlite3/build/Release/better_sqlite3.node";

export class Terminal {
  directory: string;

  constructor(
    private readonly node: string,
    private readonly variables: NodeJS.ProcessEnv = {},
    private readonly lifetime = untilTestEnds,
  ) {
    this.directory = join(temporaryDirectory(lifetime), "my projects");
    mkdirSync(this.directory);
  }

  start(line: string) {
    const PATH = `${dirname(this.node)}${delimiter}${process.env["PATH"]}`;
    const npm = { npm_config_audit: "false", npm_config_yes: "true" };
    const env = { ...process.env, ...npm, ...this.variables, PATH, NO_COLOR: "1" };
    const child = spawn(line, { cwd: this.directory, env, shell: true, detached: true });
    let output = "";
    let isOpen = true;
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text) => (output += text));
    // The pipes close only when all processes of the command have ended.
    const ended = once(child, "close").finally(() => (isOpen = false));
    const signal = (name: NodeJS.Signals) => {
      if (isOpen && child.pid !== undefined) process.kill(-child.pid, name);
      return ended;
    };
    this.lifetime(async (hasFailed) => {
      await signal("SIGKILL");
      if (hasFailed) process.stderr.write(`--- ${line}\n${output}\n`);
    });
    return {
      ended,
      signal,
      output: () => output,
      pressCtrlC: () => signal("SIGINT"),
      type: (text: string) => child.stdin.write(`${text}\n`),
      async prints(pattern: RegExp) {
        await vi.waitUntil(() => !isOpen || pattern.test(output), TIMEOUT);
        expect(output).toMatch(pattern);
      },
    };
  }

  /** @returns the output of a command, which must end with this status */
  async run(line: string, status = 0): Promise<string> {
    const { ended, output } = this.start(line);
    expect((await ended)[0], line).toBe(status);
    return output();
  }

  cd(path: string): void {
    this.directory = join(this.directory, path);
  }

  /** Applies a diff of the manual to the project. */
  edit(diff: string): void {
    const changed = applyChanges(diff, (path) => readFileSync(join(this.directory, path), "utf8"));
    for (const [path, text] of changed) writeFileSync(join(this.directory, path), text);
  }

  /** On Node 20, npm might compile the driver for minutes. So the project gets the file that the other tests use. */
  async install(line: string): Promise<void> {
    const compiles = this.node === process.execPath && Number(process.versions["napi"]) < 10;
    await this.run(compiles ? `${line} --ignore-scripts` : line);
    if (!compiles) return;
    mkdirSync(dirname(join(this.directory, COMPILED_DRIVER)), { recursive: true });
    copyFileSync(join(RUNTIMES_DIRECTORY, COMPILED_DRIVER), join(this.directory, COMPILED_DRIVER));
  }
}
