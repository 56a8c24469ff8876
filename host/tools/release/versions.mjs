/** Where the package's version stands, and from which releases the tests of upgrades start. */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** @typedef {{ name: string, commit: string }} Release */

/** The releases from which the tests upgrade, newest first. */
export const RELEASES_FILE = "host/tools/release/earlier-releases.json";

const VERSION = String.raw`\d+\.\d+\.\d+`;
const after = (/** @type {string} */ text) => new RegExp(`(?<=${text})${VERSION}`, "gm");

/** Files and directories, each with a pattern that matches the version there. */
const PLACES = [
  { paths: ["package.json", "package-lock.json"], pattern: after(String.raw`"name": "metalraft",\s+"version": "`) },
  { paths: ["host/base/release.ts"], pattern: after('RELEASE = "') },
  { paths: ["host/deploy/chart/Chart.yaml"], pattern: after("^(?:version|appVersion): ") },
  { paths: ["host/deploy/chart/values.yaml"], pattern: after("May have a digest: ") },
  // The image and the packed archive.
  { paths: ["README.md", "docs/guide/", "host/deploy/"], pattern: after("metalraft[:-]") },
];

/**
 * @param {string} root
 * @param {string} file
 */
export const read = (root, file) => readFileSync(join(root, file), "utf8");

/** @returns {string} */
export const versionIn = (/** @type {string} */ root) => JSON.parse(read(root, "package.json")).version;

/** @returns {Release[]} */
export const releasesIn = (/** @type {string} */ root) => JSON.parse(read(root, RELEASES_FILE));

export const isVersion = (/** @type {string} */ text) => /^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(text);

/**
 * @param {string} version
 * @param {string} other
 */
export const isBefore = (version, other) => version.localeCompare(other, "en", { numeric: true }) < 0;

/**
 * The files that may name the version. A file may be listed with several patterns.
 * @param {string} root
 */
export function placesIn(root) {
  const filesIn = (/** @type {string} */ directory) =>
    readdirSync(join(root, directory), { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(md|yaml)$/.test(name))
      .map((name) => `${directory}${name}`);
  return PLACES.flatMap(({ paths, pattern }) =>
    paths.flatMap((path) => (path.endsWith("/") ? filesIn(path) : path)).map((file) => ({ file, pattern })),
  );
}

/**
 * @param {string} root
 * @param {string[]} args
 * @returns {string | undefined} The output of git; undefined if it fails.
 */
function git(root, ...args) {
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : undefined;
}

/**
 * The short hash of a revision's commit.
 * @param {string} root
 * @param {string} revision
 * @returns {string | undefined} Undefined if the clone lacks it.
 */
export const commitOf = (root, revision) =>
  git(root, "rev-parse", "--verify", "--short=8", "--end-of-options", `${revision}^{commit}`);

/**
 * Compares a release with its commit and its tag, as far as the clone has them.
 * @param {string} root
 * @param {Release} release
 * @returns {string | undefined} The error.
 */
export function checkRelease(root, { commit, name }) {
  const manifest = git(root, "show", `${commit}:package.json`);
  if (manifest === undefined) return undefined;
  const { version } = JSON.parse(manifest);
  if (version !== name) return `commit ${commit} has version ${version}, and not ${name}`;
  const tagged = commitOf(root, `v${name}`);
  if (tagged !== undefined && tagged !== commitOf(root, commit))
    return `the tag v${name} is commit ${tagged}, and not ${commit}`;
  return undefined;
}

/**
 * Finds the files and releases that disagree with the version in package.json.
 * @param {string} root
 * @returns {string[]} The errors.
 */
export function checkVersions(root) {
  const version = versionIn(root);
  const errors = placesIn(root).flatMap(({ file, pattern }) =>
    (read(root, file).match(pattern) ?? []).filter((found) => found !== version).map((found) => `${file} has ${found}`),
  );
  /** @type {string[]} */
  const logged = read(root, "CHANGELOG.md").match(after("^## ")) ?? [];
  if (!logged.includes(version)) errors.push(`CHANGELOG.md has no section ${version}`);
  const releases = releasesIn(root);
  const start = releases[0]?.name;
  const previous = logged.find((name) => isBefore(name, version));
  // Once a version is released, it is the previous release of the work that follows.
  if (start !== previous && start !== version)
    errors.push(`the tests of upgrades start from ${start}, but the previous release is ${previous}`);
  return [...errors, ...releases.flatMap((release) => checkRelease(root, release) ?? [])];
}
