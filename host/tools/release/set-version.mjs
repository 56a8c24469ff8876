/** `npm run set-version -- X.Y.Z [--previous COMMIT]`: prepares the files of a release. It commits nothing. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { NAMES_FILE, namesFileOf } from "./released-names.mjs";
import {
  checkRelease,
  commitOf,
  isBefore,
  isVersion,
  placesIn,
  RELEASES_FILE,
  read,
  releasesIn,
  versionIn,
} from "./versions.mjs";

/** @import { Release } from "./versions.mjs" */

const USAGE = "usage: npm run set-version -- X.Y.Z [--previous COMMIT]";
/** From how many earlier releases the tests upgrade. */
const TESTED_RELEASES = 2;

/**
 * The changelog, with a dated section for the version.
 * @param {string} root
 * @param {string} version
 */
function changelogOf(root, version) {
  const today = new Date().toISOString().slice(0, 10);
  const text = read(root, "CHANGELOG.md").replace(/^## Unreleased$/m, `## ${version} (${today})`);
  if (/^## (\S*)/m.exec(text)?.[1] === version) return text;
  throw new Error(
    `CHANGELOG.md must begin with a section "## Unreleased" or "## ${version}": describe the release there`,
  );
}

/**
 * The releases from which the new version is tested.
 * @param {string} root
 * @param {string} version
 * @param {string | undefined} revision That of the previous release, if the user has named it.
 * @returns {Release[]}
 */
function releasesBefore(root, version, revision) {
  const listed = releasesIn(root).filter(({ name }) => isBefore(name, version));
  const present = versionIn(root);
  // The command may be repeated with the same version.
  const name = present === version ? (listed[0]?.name ?? present) : present;
  const wanted = revision ?? listed.find((release) => release.name === name)?.commit ?? `v${name}`;
  const commit = commitOf(root, wanted);
  if (commit === undefined)
    throw new Error(`this clone lacks ${wanted}: fetch it, or name the commit of release ${name} with --previous`);
  const error = checkRelease(root, { name, commit });
  if (error !== undefined) throw new Error(`${error}: name the commit of release ${name} with --previous`);
  return [{ name, commit }, ...listed.filter((release) => release.name !== name)].slice(0, TESTED_RELEASES);
}

/**
 * Prepares the files of a release. It writes nothing unless all of it can be done.
 * @param {string} root
 * @param {readonly string[]} args
 * @param {readonly string[]} names The public names of the release.
 * @returns {string} A report for the user.
 */
export function setVersion(root, args, names) {
  const { positionals, values } = parseArgs({
    args: [...args],
    options: { previous: { type: "string" } },
    allowPositionals: true,
  });
  const [version = ""] = positionals;
  if (positionals.length !== 1 || !isVersion(version)) throw new Error(`give one version, such as 1.2.0\n${USAGE}`);
  const present = versionIn(root);
  if (isBefore(version, present)) throw new Error(`${version} is lower than the present version, ${present}`);
  const releases = releasesBefore(root, version, values.previous);
  const texts = new Map([
    ["CHANGELOG.md", changelogOf(root, version)],
    [RELEASES_FILE, `${JSON.stringify(releases, null, 2)}\n`],
    [NAMES_FILE, namesFileOf(root, version, names)],
  ]);
  for (const { file, pattern } of placesIn(root))
    texts.set(file, (texts.get(file) ?? read(root, file)).replace(pattern, version));
  const changed = [...texts].filter(([file, text]) => text !== read(root, file));
  for (const [file, text] of changed) writeFileSync(join(root, file), text);
  const starts = releases.map(({ commit, name }) => `${name} (${commit})`).join(" and ");
  return [
    ...changed.map(([file]) => `wrote ${file}`),
    `The version is ${version}. The tests of upgrades start from ${starts}.\n`,
  ].join("\n");
}
