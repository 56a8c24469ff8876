/** Finds PostgreSQL's server. Debian keeps its programs in a directory for each version, outside the PATH. */

import { existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";

const DEBIAN = "/usr/lib/postgresql";

/**
 * The directory with the server's programs; undefined when there is none.
 * @returns {string | undefined}
 */
export function postgresDirectory() {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN).sort((a, b) => Number(b) - Number(a)) : [];
  const directories = [
    ...versions.map((version) => join(DEBIAN, version, "bin")),
    ...(process.env["PATH"] ?? "").split(delimiter),
  ];
  return directories.find((directory) => existsSync(join(directory, "postgres")));
}

/** @type {import("./packages.mjs").Tool} */
export const POSTGRES = {
  name: "postgres",
  isThere: async () => postgresDirectory() !== undefined,
  packages: ["postgresql"],
  // Otherwise the package creates a database, and starts a server for it whenever the machine starts.
  setting: {
    file: "/etc/postgresql-common/createcluster.d/metalraft.conf",
    text: "create_main_cluster = false\n",
  },
};
