/** The other JavaScript runtimes on which the library is tested, and packages that users combine it with. npm installs them in build/runtimes/. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { mayInstall } from "../packages.mjs";
import { progress, ROOT, runNpm } from "../process.mjs";

export const RUNTIMES_DIRECTORY = join(ROOT, "build/runtimes");
const MODULES = join(RUNTIMES_DIRECTORY, "node_modules");
const NODE = `npm:node-${process.platform}-${process.arch}`;

const MANIFEST = JSON.stringify({
  private: true,
  dependencies: {
    "@hono/node-server": "2.2.0",
    "@types/better-sqlite3": "9.6.0",
    "@types/react": "19.3.4",
    arktype: "3.0.7",
    "better-sqlite3": "12.6.2",
    bun: "1.5.0",
    deno: "2.9.6",
    "drizzle-orm": "0.45.4",
    express: "5.3.0",
    fastify: "5.12.10",
    hono: "5.0.6",
    jest: "30.5.2",
    kysely: "0.28.21",
    luxon: "3.7.2",
    "node-22": `${NODE}@22.24.0`,
    "node-24": `${NODE}@24.23.0`,
    react: "19.3.1",
    workerd: "1.20261211.1",
    zod: "4.6.7",
  },
});

/** The path of each runtime's program. */
export const RUNTIMES = {
  "Node 22": join(MODULES, "node-22/bin/node"),
  "Node 24": join(MODULES, "node-24/bin/node"),
  Bun: join(MODULES, ".bin/bun"),
  Deno: join(MODULES, ".bin/deno"),
  workerd: join(MODULES, ".bin/workerd"),
};

/** Written when the installation is complete. better-sqlite3 is compiled for one version of Node. */
const STAMP = join(RUNTIMES_DIRECTORY, "installed.txt");
const STAMPED = `${process.versions.modules} ${MANIFEST}`;

/** The command line that installs them; undefined when they are there. Installs them first where allowed. */
export async function missing() {
  if (existsSync(STAMP) && readFileSync(STAMP, "utf8") === STAMPED) return undefined;
  const line = "npm test -- --long runtimes";
  if (!mayInstall()) return line;
  progress("installing Node 22 and 24, Bun, Deno, workerd, better-sqlite3 and other packages (npm)");
  mkdirSync(RUNTIMES_DIRECTORY, { recursive: true });
  writeFileSync(join(RUNTIMES_DIRECTORY, "package.json"), MANIFEST);
  const npm = (/** @type {string[]} */ ...args) => runNpm([...args, "--prefix", RUNTIMES_DIRECTORY], { capture: true });
  // Without their links, the two other Nodes do not replace this one in the scripts of the installation.
  let outcome = await npm("install", "--no-audit", "--no-fund", "--no-bin-links", "--ignore-scripts");
  if (outcome.status === 0)
    outcome = await npm("rebuild", "prebuild-install", "better-sqlite3", "bun", "deno", "workerd");
  if (outcome.status !== 0) {
    process.stderr.write(outcome.output);
    return line;
  }
  writeFileSync(STAMP, STAMPED);
  return undefined;
}
