/** Looks up the advisories for the packages that users get: the bundled ones, which their `npm audit` cannot see, and the dependencies. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, runNpm } from "../process.mjs";
import { SBOM_NAME } from "./notices.mjs";

const BUNDLES = ["build/packages", "build/explorer"];

/** @param {string} file */
const readJson = (file) => JSON.parse(readFileSync(join(ROOT, file), "utf8"));

/**
 * Looks up security advisories for the packages that users get.
 * @throws if there is an advisory, or the registry gives no report
 */
export async function checkAdvisories() {
  /** @type {{ name: string }[]} */
  const bundled = BUNDLES.flatMap((directory) => readJson(join(directory, SBOM_NAME)).components);
  const shipped = new Set([...bundled.map(({ name }) => name), ...Object.keys(readJson("package.json").dependencies)]);
  const { output } = await runNpm(["audit", "--json", "--include=dev", "--loglevel=error"], { capture: true });
  if (!output.includes('"auditReportVersion"')) throw new Error(`npm audit gave no report:\n${output}`);
  const affected = Object.keys(JSON.parse(output).vulnerabilities).filter((name) => shipped.has(name));
  if (affected.length > 0) throw new Error(`there are advisories for ${affected.join(", ")}: npm audit shows them`);
  process.stdout.write(`no advisories for ${shipped.size} packages\n`);
}
