/** An application's directory, whose machine is built by `metalraft bundle`. */

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import type { Machine } from "../../../../host/index.js";
import { buildBundle } from "../../../../host/machine/bundle/build.js";
import { exportBundle } from "../../../../host/machine/bundle/format.js";
import { loadBundle } from "../../../../host/machine/bundle/load.js";
import { makeProject } from "../../../support/processes/example.js";
import { type Ran, runProcess } from "../../../support/processes/harness.js";

/** A list, to which `add` appends a text. */
export function listSource(text: string, more = ""): string {
  return `import { defineMachine } from "metalraft/replica";
    export const list = defineMachine({
      name: "list",
      initial: () => ({ items: [] }),
      commands: { add: ({ items }) => void items.push(${text}) },
      queries: { all: ({ items }) => items.join() },
      ${more}
    });`;
}

export class Project {
  constructor(readonly directory = makeProject()) {}

  path(name: string): string {
    return join(this.directory, name);
  }

  write(files: Readonly<Record<string, string>>): this {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(this.path(name)), { recursive: true });
      writeFileSync(this.path(name), text);
    }
    return this;
  }

  run(...args: string[]): Promise<Ran> {
    return runProcess(args, { cwd: this.directory });
  }

  /** Runs a program of the project, and returns its output. */
  node(...args: string[]): string {
    return execFileSync(process.execPath, args, { cwd: this.directory, encoding: "utf8", stdio: "pipe" }).trim();
  }

  /** Builds src/machine.ts. The machine of the result is a copy of its own, as that of an application is. */
  async build(out: string, ...flags: string[]): Promise<{ machine: Machine; bundle: string; digest: string }> {
    const { code, stderr, stdout } = await this.run("bundle", "src/machine.ts", "--out", out, "--json", ...flags);
    expect(code, stderr).toBe(0);
    return { ...(await this.#load(out)), digest: JSON.parse(stdout).digest };
  }

  /** Like {@link build}, in this process and without the command's check. */
  async buildQuickly(out = "out"): Promise<{ machine: Machine; bundle: string }> {
    const { bundle } = await buildBundle({ entry: this.path("src/machine.ts"), include: [], external: [] });
    exportBundle(this.path(out), bundle);
    return this.#load(out);
  }

  async #load(out: string): Promise<{ machine: Machine; bundle: string }> {
    const { bundle: _, ...machine } = await loadBundle(this.path(out), { application: this.directory });
    return { machine, bundle: this.path(out) };
  }
}
