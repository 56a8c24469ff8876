import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { BOARD, earlierReleases } from "../../../host/tools/testing/previous-release.mjs";
import { CURRENT_TIER } from "../../../host/tools/testing/tiers.mjs";

/** The releases from which this run upgrades. */
export const RELEASES = earlierReleases(CURRENT_TIER).map(({ directory, name }) => ({
  name,
  /** Starts one of its servers or boards. */
  older: { program: join(directory, BOARD), script: join(directory, "dist/host/cli/main.js") },
  /** Imports the index of a directory below its `host/`. */
  load: (path: string) => import(pathToFileURL(join(directory, "dist/host", path, "index.js")).href),
}));
