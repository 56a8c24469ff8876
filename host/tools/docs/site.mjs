/** Serves or builds the manual as a site. Its packages are installed in docs/site/, and only by these two tasks. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { buildExplorer } from "../build.mjs";
import { progress, ROOT, runNode, runNpm } from "../process.mjs";
import { checkLinks } from "./links.mjs";

const SITE = "docs/site";
const VITEPRESS = `${SITE}/node_modules/vitepress/bin/vitepress.js`;
/** Finished pages, which VitePress passes on unchanged. */
const PUBLIC = join(ROOT, "build/site-public");

/**
 * @param {string} title
 * @param {Promise<import("../process.mjs").Outcome>} running
 */
async function step(title, running) {
  progress(title);
  const { output, status } = await running;
  if (status !== 0) throw new Error(`${title} failed:\n${output}`);
}

async function prepare() {
  const lock = readFileSync(join(ROOT, SITE, "package-lock.json"), "utf8");
  const stamp = join(ROOT, SITE, "node_modules/installed.json");
  if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== lock) {
    const args = ["ci", "--prefix", SITE, "--include=dev", "--ignore-scripts"];
    await step("installing the site's packages (npm ci)", runNpm(args, { capture: true }));
    writeFileSync(stamp, lock);
  }
  await buildExplorer();
  await rm(PUBLIC, { recursive: true, force: true });
  await cp(join(ROOT, "build/explorer"), join(PUBLIC, "explorer"), { recursive: true });
  await cp(join(ROOT, "sim/explorer/page/icon.svg"), join(PUBLIC, "icon.svg"));
  const out = ["--out", join(PUBLIC, "reference"), "--options", `${SITE}/typedoc.mjs`];
  await step("writing the API pages (typedoc)", runNode("node_modules/typedoc/bin/typedoc", out, { capture: true }));
}

/**
 * Serves the manual with VitePress's development server.
 * @param {readonly string[]} args For VitePress, such as `--port`.
 * @returns {Promise<number>} The exit status.
 */
export async function serveSite(args) {
  await prepare();
  return (await runNode(VITEPRESS, ["dev", SITE, ...args])).status;
}

/** Writes build/site/, and throws if one of its links is broken. */
export async function buildSite() {
  await prepare();
  const compiler = "node_modules/typescript-native/bin/tsc";
  await step("checking the site's types (tsc)", runNode(compiler, ["--project", SITE], { capture: true }));
  await step("building the site (vitepress)", runNode(VITEPRESS, ["build", SITE], { capture: true }));
  const { errors, links, pages } = checkLinks(join(ROOT, "build/site"), process.env["SITE_BASE"] ?? "/");
  if (errors.length > 0) throw new Error(`the site has broken links:\n${errors.join("\n")}`);
  progress(`build/site has ${pages} pages, and none of their ${links} links is broken`);
}
