/** The public names that the loaded library shows. They are quick to list, so `npm test` checks them. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineMachine, startReplica, TcpTransport } from "../../index.js";
import { Metrics } from "../../port/metrics.js";
import { serveReplica } from "../../server/index.js";

/** The package's entry points, each with its files by condition. */
export function entryPoints(root: string): { entry: string; files: Partial<Record<string, string>> }[] {
  const manifest: { exports: Record<string, string | Record<string, string>> } = JSON.parse(
    readFileSync(join(root, "package.json"), "utf8"),
  );
  return Object.entries(manifest.exports).map(([path, files]) => ({
    entry: path.replace(".", "metalraft"),
    files: typeof files === "string" ? {} : files,
  }));
}

/** Imports an entry point relative to this module, so that a test which runs from the sources sees the sources. */
async function load(file: string | undefined): Promise<Record<string, unknown>> {
  return file === undefined ? {} : import(file.replace("./dist/", "../../../"));
}

/** The methods and accessors of a class, including the inherited ones. */
function membersOf(prototype: object | null | undefined): string[] {
  if (!prototype || prototype === Object.prototype || prototype === Error.prototype) return [];
  const own = Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor");
  return [...own, ...membersOf(Object.getPrototypeOf(prototype))];
}

/** The entry points, their exports in Node and in browsers, and the members of exported classes. */
export async function exportNames(root: string): Promise<string[]> {
  const names: string[] = [];
  for (const { entry, files } of entryPoints(root)) {
    names.push(`entry: ${entry}`);
    for (const name of Object.keys(await load(files["browser"]))) names.push(`browser ${entry}: ${name}`);
    for (const [name, value] of Object.entries(await load(files["node"] ?? files["default"]))) {
      names.push(`export ${entry}: ${name}`);
      for (const member of membersOf(Object(value).prototype)) names.push(`member ${entry} ${name}: ${member}`);
    }
  }
  return names;
}

/** The metrics that a replica serves, and those that a node adds for TCP, a disk, the key-value store and tracing. */
export async function metricNames(): Promise<string[]> {
  const replica = await startReplica(defineMachine({ name: "empty", initial: () => ({}), commands: { run() {} } }));
  try {
    const { node } = replica;
    const served = await serveReplica(replica, { listen: "127.0.0.1:0" });
    const scraped = await fetch(`${served.url}/metrics`)
      .then((response) => response.text())
      .finally(() => served.stop());
    const { stats } = new TcpTransport({ cluster: 1n, id: 1, host: "127.0.0.1", port: 0 });
    const complete = new Metrics({
      status: () => node.status,
      health: () => node.health,
      report: () => node.report(),
      transport: () => stats,
      storage: () => ({ syncs: 0, bytes: 0 }),
      store: () => ({ keys: 0, bytes: 0, usedBytes: 0, quotaBytes: 0, revision: 0, watchers: 0 }),
      traces: () => ({ exported: 0, dropped: 0 }),
      directory: ".",
    });
    const names = new Set(`${scraped}\n${await complete.text()}`.match(/(?<=^# TYPE )metalraft_\w+/gm));
    return [...names].map((name) => `metric: ${name}`);
  } finally {
    await replica.stop();
  }
}
