/**
 * Starts a mutation run (docs/internals/testing.md): node host/tools/mutants.mjs [options]. Builds what is stale first.
 */

import { buildOrThrow } from "./build.mjs";
import { install } from "./install.mjs";
import { HAS_NODE_SQLITE, missing } from "./testing/runtimes.mjs";

await install();
await buildOrThrow();
const { main } = await import(new URL("../../dist/sim/mutants/run.js", import.meta.url).href);
process.exitCode = await main(process.argv.slice(2), HAS_NODE_SQLITE ? undefined : missing);
// After a failed baseline, other jobs may still be running. Their processes end with this one.
if (process.exitCode === 2) process.exit();
