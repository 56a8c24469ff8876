/**
 * Sources in C that crates carry: cargo fetches what a manifest of the firmware pins, and compiles nothing of it.
 */

import { join } from "node:path";
import { quietly } from "../packages.mjs";
import { ROOT } from "../process.mjs";

/** The only platform whose dependencies cargo fetches. The C sources are the same on all. */
const PLATFORM = "x86_64-unknown-linux-gnu";

/**
 * The directory of a crate.
 * @param {string} manifest Cargo.toml that pins it, relative to the root; its Cargo.lock lies beside it.
 * @param {string} name
 * @returns {Promise<string>}
 */
export async function crateDirectory(manifest, name) {
  const where = ["--manifest-path", join(ROOT, manifest), "--filter-platform", PLATFORM];
  const { status, output } = await quietly("cargo", ["metadata", "--locked", "--format-version", "1", ...where]);
  const start = output.indexOf('{"packages"');
  if (status !== 0 || start < 0) throw new Error(`cargo cannot fetch the crate ${name}:\n${output}`);
  /** @type {{ packages: { name: string, manifest_path: string }[] }} */
  const { packages } = JSON.parse(output.slice(start, output.lastIndexOf("}") + 1));
  const crate = packages.find((found) => found.name === name);
  if (crate === undefined) throw new Error(`${manifest} does not depend on ${name}`);
  return join(crate.manifest_path, "..");
}

/**
 * The directory of mbedTLS's sources: the one that the user names, or the pinned crate's.
 * @returns {Promise<string>}
 */
export async function findMbedtls() {
  const given = process.env["MBEDTLS_ROOT"] ?? "";
  if (given !== "") return given;
  return join(await crateDirectory("firmware/aead/Cargo.toml", "psa-crypto-sys"), "vendor");
}
