/** Runs an example of docs/examples/ as three processes, beside an installed package. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { transformSync } from "esbuild";
import { onTestFinished, vi } from "vitest";
import { EXAMPLE_TIMEOUT, ROOT } from "../../support/processes/example.js";
import { freePorts } from "../../support/processes/ports.js";

const WAIT = { timeout: EXAMPLE_TIMEOUT, interval: 20 };

/**
 * A project that is removed when the test ends.
 * @param packages paths, by name
 */
export function makeProject(packages: Readonly<Record<string, string>> = {}): string {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-project-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  mkdirSync(join(directory, "node_modules/@types"), { recursive: true });
  for (const [name, path] of Object.entries({ metalraft: ROOT, ...packages }))
    symlinkSync(path, join(directory, "node_modules", name));
  writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }));
  return directory;
}

/** A file of an example as JavaScript, because Node 20 runs no TypeScript. */
export function compiled(name: string, file: string): string {
  const source = readFileSync(join(ROOT, "docs/examples", name, `${file}.ts`), "utf8");
  return transformSync(source.replace("./machine.ts", "./machine.mjs"), { loader: "ts" }).code;
}

export class ExampleProcess {
  readonly lines: string[] = [];
  /** The leader that it has named last. */
  leader = 0;
  readonly #child: ChildProcess;

  constructor(
    readonly id: number,
    directory: string,
  ) {
    const child = spawn(process.execPath, ["main.mjs", String(id)], {
      cwd: directory,
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#child = child;
    createInterface({ input: child.stdout }).on("line", (line) => {
      if (line.startsWith("leader ")) this.leader = Number(line.slice("leader ".length));
      else this.lines.push(line);
    });
    onTestFinished(() => this.kill());
  }

  /**
   * Types a line.
   * @returns the next line that it prints
   */
  type(line: string): Promise<string | undefined> {
    const count = this.lines.length;
    this.#child.stdin?.write(`${line}\n`);
    return vi.waitUntil(() => this.lines[count], WAIT);
  }

  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill("SIGKILL");
    await once(this.#child, "close");
  }
}

/** @returns the processes, the leader first, and a function that starts one again */
export async function startExample(name: string, packages: Readonly<Record<string, string>> = {}) {
  const directory = makeProject(packages);
  const ports = await freePorts(3);
  for (const file of ["main", "machine"]) {
    const program = compiled(name, file).replace(/:700(\d)"/g, (_, id) => `:${ports[Number(id) - 1]}"`);
    writeFileSync(join(directory, `${file}.mjs`), program);
  }
  const all = [1, 2, 3].map((id) => new ExampleProcess(id, directory));
  const leader = await vi.waitUntil(() => all.find(({ id, leader }) => id === leader), WAIT);
  const [one, other] = all.filter((each) => each !== leader) as [ExampleProcess, ExampleProcess];
  return { leader, one, other, restart: ({ id }: ExampleProcess) => new ExampleProcess(id, directory) };
}
