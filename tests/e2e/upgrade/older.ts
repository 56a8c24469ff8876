import { join } from "node:path";
import { PREVIOUS_BOARD, PREVIOUS_RELEASE } from "../../../host/tools/testing/previous-release.mjs";
import type { StartOptions } from "../../support/processes/cluster.js";

/** Starts a server or a board of the previous release. */
export const OLDER: StartOptions = { program: PREVIOUS_BOARD, script: join(PREVIOUS_RELEASE, "dist/host/cli/main.js") };
