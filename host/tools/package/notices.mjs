/** The notices beside a bundle: the licences of the packages in it, and their list in the CycloneDX format. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { ROOT } from "../process.mjs";

export const SBOM_NAME = "sbom.cdx.json";
const PACKAGE_DIRECTORY = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//;

/**
 * Writes the licences and the list of the packages in a bundle.
 * @param {string} directory The bundle's.
 * @param {readonly string[]} inputs The files that the bundler has read, with forward slashes.
 */
export function writeNotices(directory, inputs) {
  const directories = new Set(inputs.flatMap((input) => PACKAGE_DIRECTORY.exec(input)?.[1] ?? []));
  const packages = [...directories].sort().map((one) => readPackage(resolve(ROOT, one)));
  const licences = packages.map(
    ({ license, name, text, version }) => `## ${name} ${version} (${license})\n\n${text}\n`,
  );
  writeFileSync(
    join(directory, "LICENCES.md"),
    `# Licences of the packages in this directory\n\n${licences.join("\n")}`,
  );
  const components = packages.map(({ license, name, version }) => ({
    type: "library",
    name,
    version,
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    licenses: [{ expression: license }],
  }));
  const sbom = { bomFormat: "CycloneDX", specVersion: "1.5", version: 1, components };
  writeFileSync(join(directory, SBOM_NAME), `${JSON.stringify(sbom, undefined, 2)}\n`);
}

/**
 * @param {string} directory
 * @returns {{ name: string, version: string, license: string, text: string }}
 */
function readPackage(directory) {
  const { license, name, version } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
  // The loader is part of the compiler's repository, and only the compiler's package has their licence.
  const source = name === "@assemblyscript/loader" ? join(ROOT, "node_modules/assemblyscript") : directory;
  const read = (/** @type {string} */ file) => readFileSync(join(source, file), "utf8").trim();
  const files = readdirSync(source).filter((file) => /^(licen[cs]e|notice)\b/i.test(file));
  if (files.length === 0) throw new Error(`${directory} has no file with its licence, so it cannot be bundled`);
  return { name, version, license, text: files.map(read).join("\n\n") };
}
