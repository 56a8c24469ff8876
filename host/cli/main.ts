#!/usr/bin/env node
/** Starts the `metalraft` command: from its bundle, which Node loads faster, or from its modules if there is none. */

import { existsSync } from "node:fs";
import { takeServerOptions } from "./process/engine-options.js";

/** Seen from dist/host/cli/; host/tools/bundle.mjs makes it. */
const BUNDLE = new URL("../../../build/program/main.js", import.meta.url);

/** Commands that run a node. */
const SERVERS: readonly (string | undefined)[] = ["serve", "pod"];

if (SERVERS.includes(process.argv[2])) takeServerOptions();
await import(existsSync(BUNDLE) ? BUNDLE.href : "./command.js");
