/** The browser in which the explorer's page is tested. */

import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { missingOf } from "../packages.mjs";

/**
 * Path of a Chromium: that of METALRAFT_CHROMIUM, else the one on the PATH.
 * @returns {string | undefined}
 */
export function chromiumPath() {
  const stated = process.env["METALRAFT_CHROMIUM"];
  if (stated !== undefined && stated !== "") return stated;
  const directories = (process.env["PATH"] ?? "").split(delimiter).filter((directory) => directory !== "");
  const names = ["chromium", "chromium-browser", "google-chrome"];
  return directories.flatMap((directory) => names.map((name) => join(directory, name))).find(isProgram);
}

/** @param {string} path */
function isProgram(path) {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** The command line that installs a browser; undefined when there is one. */
export function missing() {
  return missingOf([{ name: "chromium", isThere: async () => chromiumPath() !== undefined, packages: ["chromium"] }]);
}
