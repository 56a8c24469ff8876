/** The other JavaScript runtimes on which the library is tested, and packages that users combine it with. npm installs them below build/. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { mayInstall } from "../packages.mjs";
import { progress, ROOT, runNpm } from "../process.mjs";

export const RUNTIMES_DIRECTORY = join(ROOT, "build/runtimes");
export const FRAMEWORKS_DIRECTORY = join(ROOT, "build/frameworks");
export const TOOLS_DIRECTORY = join(ROOT, "build/node-tools");
export const NEWEST_DIRECTORY = join(ROOT, "build/runtimes-newest");
const MODULES = join(RUNTIMES_DIRECTORY, "node_modules");
const NODE = `npm:node-${process.platform}-${process.arch}`;
const BUN = `npm:@oven/bun-${process.platform}-${process.arch === "arm64" ? "aarch64" : process.arch}`;
const DENO = `npm:@deno/${process.platform}-${process.arch}${process.platform === "linux" ? "-glibc" : ""}`;

/** Whether this Node's `node:sqlite` is usable. Before 22.16, it cannot tell whether a transaction is open. */
export const HAS_NODE_SQLITE = process.versions.node.localeCompare("22.16", "en", { numeric: true }) > 0;

/** The newest Node, and releases of better-sqlite3 and its encrypting fork that come compiled but need Node 22. */
const NEWEST = {
  "better-sqlite3": "13.2.0",
  "better-sqlite3-multiple-ciphers": "13.0.3",
  "node-26": `${NODE}@26.15.1`,
};

const PACKAGES = {
  "@fastify/cookie": "11.1.6",
  "@fastify/session": "11.2.2",
  "@hono/node-server": "2.2.0",
  "@types/better-sqlite3": "9.6.0",
  "@types/express": "5.0.6",
  "@types/express-session": "1.19.0",
  "@types/react": "19.3.4",
  arktype: "3.0.7",
  "better-sqlite3": Number.parseInt(process.versions.node, 10) < 26 ? "12.6.2" : NEWEST["better-sqlite3"],
  bun: "1.5.0",
  "bun-1.3": `${BUN}@1.3.11`,
  deno: `${DENO}@2.9.10`,
  "drizzle-orm": "0.45.4",
  express: "5.3.0",
  "express-session": "1.19.0",
  fastify: "5.12.10",
  hono: "5.0.6",
  jest: "30.5.2",
  jose: "6.3.1",
  kysely: "0.28.21",
  luxon: "3.7.2",
  "node-22": `${NODE}@22.24.0`,
  "node-24": `${NODE}@24.23.0`,
  pino: "10.4.0",
  react: "19.3.1",
  "react-dom": "19.3.1",
  workerd: "1.20261211.1",
  zod: "4.6.7",
};

/** The packages for the tests of Next.js and SvelteKit. They are large, so only `npm run test:all` installs them. */
const FRAMEWORKS = {
  "@sveltejs/adapter-node": "6.0.6",
  "@sveltejs/kit": "3.7.0",
  "@sveltejs/vite-plugin-svelte": "7.4.0",
  next: "16.5.3",
  "node-22": PACKAGES["node-22"],
  pino: "10.4.0",
  react: PACKAGES.react,
  "react-dom": PACKAGES["react-dom"],
  svelte: "5.63.0",
  vite: "8.4.6",
};

/** The test runners, bundlers and restarters of the manual's table of tools, and packages whose values programs pass. */
const TOOLS = {
  "@rollup/plugin-node-resolve": "16.1.0",
  dayjs: "1.11.23",
  esbuild: "0.28.2",
  "happy-dom": "21.0.4",
  jest: PACKAGES.jest,
  jsdom: "31.3.0",
  mobx: "7.1.8",
  mocha: "12.0.3",
  nodemon: "3.1.15",
  pm2: "7.0.4",
  rollup: "5.2.1",
  sinon: "22.1.0",
  typescript: "5.9.3",
  vite: FRAMEWORKS.vite,
  vitest: "5.1.2",
  webpack: "5.114.5",
};

/** The path of each runtime's program. */
export const RUNTIMES = {
  "Node 22": join(MODULES, "node-22/bin/node"),
  "Node 24": join(MODULES, "node-24/bin/node"),
  "Node 26": join(NEWEST_DIRECTORY, "node_modules/node-26/bin/node"),
  Bun: join(MODULES, ".bin/bun"),
  "Bun 1.3": join(MODULES, "bun-1.3/bin/bun"),
  Deno: join(MODULES, "deno/deno"),
  workerd: join(MODULES, ".bin/workerd"),
};

/**
 * Installs the runtimes where that is allowed. Returns the command line that installs them if they are still missing.
 */
export async function missing() {
  const title = "Node 22 and 24, Bun, Deno, workerd, better-sqlite3 and other packages";
  const withScripts = ["prebuild-install", "better-sqlite3", "bun", "workerd"];
  const installed = await Promise.all([install(title, RUNTIMES_DIRECTORY, PACKAGES, { withScripts }), installNewest()]);
  return installed.includes(false) ? "npm test -- --long runtimes" : undefined;
}

/**
 * Installs the packages of `NEWEST`, where that is allowed.
 * @returns {Promise<boolean>} whether Node 26 and better-sqlite3 13 are there
 */
export function installNewest() {
  return install("Node 26 and better-sqlite3 13", NEWEST_DIRECTORY, NEWEST);
}

/** Like {@link missing}, for Next.js and SvelteKit. */
export async function missingFrameworks() {
  const isInstalled = await install("Next.js and SvelteKit", FRAMEWORKS_DIRECTORY, FRAMEWORKS);
  return isInstalled ? undefined : "npm run test:all -- frameworks";
}

/** Like {@link missing}, for the packages of `TOOLS`. */
export async function missingTools() {
  const isInstalled = await install("Jest, webpack and other tools", TOOLS_DIRECTORY, TOOLS);
  return isInstalled ? undefined : "npm run test:all -- tools";
}

/**
 * Installs packages into a directory of their own, where that is allowed.
 * @param {string} title
 * @param {string} directory
 * @param {Readonly<Record<string, string>>} dependencies
 * @param {object} [options]
 * @param {readonly string[]} [options.withScripts] the packages whose installation scripts must run
 * @param {boolean} [options.isForeign] whether the packages are for another system or processor
 * @returns {Promise<boolean>} whether the packages are there
 */
export async function install(title, directory, dependencies, { withScripts = [], isForeign = false } = {}) {
  const manifest = JSON.stringify({ private: true, dependencies });
  // The stamp marks a complete installation. better-sqlite3 is compiled for one version of Node.
  const stampFile = join(directory, "installed.txt");
  const stamp = `${process.versions.modules} ${manifest}`;
  if (existsSync(stampFile) && readFileSync(stampFile, "utf8") === stamp) return true;
  if (!mayInstall()) return false;
  progress(`installing ${title} (npm)`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "package.json"), manifest);
  const optimization = process.env["METALRAFT_SQLITE_CFLAGS"];
  const env = optimization === undefined ? {} : { CFLAGS: optimization, CXXFLAGS: optimization };
  const npm = (/** @type {string[]} */ ...args) => runNpm([...args, "--prefix", directory], { capture: true, env });
  // Without their links, the other Nodes do not replace this one in the scripts of the installation.
  const flags = ["--no-audit", "--no-fund", "--no-bin-links", "--ignore-scripts", ...(isForeign ? ["--force"] : [])];
  let outcome = await npm("install", ...flags);
  if (outcome.status === 0 && withScripts.length > 0) outcome = await npm("rebuild", ...withScripts);
  if (outcome.status === 0) writeFileSync(stampFile, stamp);
  else process.stderr.write(outcome.output);
  return outcome.status === 0;
}
