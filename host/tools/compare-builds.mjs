/**
 * Compares this checkout with another build, by the digests of simulated runs (docs/internals/testing.md):
 * npm run compare-builds -- DIRECTORY [--world NAME] [--seed N] [--runs N]. Builds what is stale first.
 */

import { buildOrThrow } from "./build.mjs";
import { install } from "./install.mjs";

await install();
await buildOrThrow();
const { main } = await import(new URL("../../dist/sim/host-world/compare-builds.js", import.meta.url).href);
process.exitCode = await main(process.argv.slice(2), console.log);
