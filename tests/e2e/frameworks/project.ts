/** An application's directory below the installed frameworks, and the processes that run in it. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { onTestFailed, onTestFinished } from "vitest";
import { FRAMEWORKS_DIRECTORY } from "../../../host/tools/testing/runtimes.mjs";
import { ROOT } from "../../support/processes/example.js";

export const installed = (path: string) => join(FRAMEWORKS_DIRECTORY, "node_modules", path);

export class Project {
  readonly directory = mkdtempSync(join(FRAMEWORKS_DIRECTORY, "app-"));
  /** What its processes have printed. */
  output = "";

  constructor(readonly port: number) {
    onTestFinished(() => rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 }));
    onTestFailed(() => console.error(this.output));
    // Bundlers would treat a linked package as the application's own source.
    const options = { recursive: true, filter: (name: string) => !/\.(map|ts)$/.test(name) };
    for (const part of ["package.json", "dist/host", "build/metalraft.wasm", "build/packages"])
      cpSync(join(ROOT, part), join(this.directory, "node_modules/metalraft", part), options);
    this.write("package.json", JSON.stringify({ type: "module", dependencies: { metalraft: "*" } }));
  }

  write(name: string, text: string): void {
    const path = join(this.directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Starts Node 22, which SvelteKit needs. It does not inherit the NODE_ENV of vitest. */
  start(args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
    const env = {
      PATH: process.env["PATH"],
      HOME: this.directory,
      HOST: "127.0.0.1",
      PORT: `${this.port}`,
      CI: "1",
      DO_NOT_TRACK: "1",
      NEXT_TELEMETRY_DISABLED: "1",
      NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
      // Next.js asks the registry for its latest version. This keeps that request within the application.
      npm_config_registry: `http://127.0.0.1:${this.port}/_next/static/`,
      ...variables,
    };
    const child = spawn(installed("node-22/bin/node"), args, { cwd: this.directory, env });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (this.output += text));
    const status = once(child, "close").then(([code]) => code as number | null);
    const stop = () => {
      child.kill();
      return status;
    };
    onTestFinished(async () => void (await stop()));
    return { status, stop };
  }
}
