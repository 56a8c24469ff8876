/** Projects that have the packed package and the installed tools. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { installInto, pack } from "../../../host/tools/testing/package-smoke.mjs";
import { RUNTIMES, TOOLS_DIRECTORY } from "../../../host/tools/testing/runtimes.mjs";
import { CliProcess } from "../../support/processes/harness.js";
import { APPLICATION } from "./application.js";

/** The newest releases of several tools need more than Node 20. */
export const NODE_24 = RUNTIMES["Node 24"];

export const installed = (path: string) => join(TOOLS_DIRECTORY, "node_modules", path);

/** Installs the package for the tests of a file, and returns a function that creates a project. */
export function withPackedPackage(): () => Project {
  let workspace = "";
  beforeAll(async () => {
    workspace = mkdtempSync(join(TOOLS_DIRECTORY, "workspace-"));
    await installInto(workspace, join(workspace, (await pack(workspace)).archive));
  });
  afterAll(() => rmSync(workspace, { recursive: true, force: true, maxRetries: 5 }));
  return () => new Project(mkdtempSync(join(workspace, "app-")));
}

interface RunOptions {
  readonly node?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export class Project {
  constructor(readonly directory: string) {}

  /** Writes these files beside the application, which is an ES module unless they replace it. */
  write(files: Readonly<Record<string, string>>): void {
    const all = { "package.json": '{ "type": "module" }', "app.js": APPLICATION, ...files };
    for (const [name, text] of Object.entries(all)) writeFileSync(join(this.directory, name), text);
  }

  /** Starts Node with these arguments. */
  start([script = "", ...args]: readonly string[], { env = {}, node = NODE_24 }: RunOptions = {}): CliProcess {
    return new CliProcess(args, { script, node: [node], cwd: this.directory, env });
  }

  /** Runs Node with these arguments, expects it to succeed, and returns its standard output. */
  async run(args: readonly string[], options?: RunOptions): Promise<string> {
    const child = this.start(args, options);
    expect(await child.ended).toEqual({ code: 0, signal: null });
    return child.stdout;
  }

  get results(): string {
    return readFileSync(join(this.directory, "results"), { encoding: "utf8", flag: "a+" });
  }
}
