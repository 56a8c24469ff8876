/** The auction example in a project of its own. Tests derive its earlier and later releases by edits. */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { makeProject, ROOT } from "../support/processes/example.js";
import { ExampleCluster } from "../support/processes/example-cluster.js";
import { eventually } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";

export const EXAMPLE = join(ROOT, "docs/examples/auction");
const PACKAGES = Object.fromEntries(
  ["better-sqlite3", "drizzle-orm"].map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)]),
);

export class Auction extends ExampleCluster {
  #ports: readonly number[] = [];

  static async create(): Promise<Auction> {
    const auction = new Auction();
    cpSync(EXAMPLE, makeProject(PACKAGES, auction.directory), { recursive: true });
    auction.#ports = await freePorts(3);
    return auction;
  }

  /** @returns a function that undoes the edit */
  edit(name: string, from: string | RegExp, to: string): () => void {
    const file = join(this.directory, name);
    const text = readFileSync(file, "utf8");
    expect(text).toMatch(from);
    writeFileSync(file, text.replace(from, to));
    return () => writeFileSync(file, text);
  }

  /** Goes back to version 1, and returns the step to version 2. */
  removeReserve(): () => void {
    const undos = [
      this.edit("schema.ts", /.*reserve.*/, ""),
      this.edit("migrations/meta/_journal.json", /,\s*\{ "idx": 1.*/, ""),
    ];
    return () => {
      for (const undo of undos) undo();
    };
  }

  /** Node 20 runs no TypeScript. */
  compile(): void {
    for (const name of ["machine", "schema", "main"]) {
      const source = readFileSync(join(this.directory, `${name}.ts`), "utf8")
        .replaceAll('.ts"', '.mjs"')
        .replace(/:700(\d)"/g, (_, id) => `:${this.#ports[Number(id) - 1]}"`);
      writeFileSync(join(this.directory, `${name}.mjs`), transformSync(source, { loader: "ts" }).code);
    }
  }

  launch(...ids: number[]): void {
    for (const id of ids) this.start(id);
  }

  log(...ids: number[]): string {
    return ids.map((id) => readFileSync(this.logFile(id), "utf8")).join("");
  }

  /** Types a line until the response matches. */
  async await(id: number, line: string, pattern: RegExp): Promise<void> {
    await eventually(`${pattern}`, async () => pattern.test(await this.type(id, line)) || undefined, {
      timeout: 90_000,
      pause: 100,
    });
  }

  async roll(signal: NodeJS.Signals, ...ids: number[]): Promise<void> {
    for (const id of ids) {
      if (this.running.includes(id)) await this.end(id, signal);
      this.start(id);
      await this.await(id, "ready", /^ready$/);
    }
  }
}
