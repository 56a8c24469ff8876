/** `callHandler` in the servers that applications use. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { EXAMPLE_TIMEOUT } from "../support/processes/example.js";
import { projectWithPrograms, run } from "./programs.js";

const MODULES = join(RUNTIMES_DIRECTORY, "node_modules");
const COMMANDS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  bun: [RUNTIMES.Bun, "--no-install"],
  deno: [RUNTIMES.Deno, "run", "--allow-all", "--no-lock", "--node-modules-dir=manual"],
};
const PACKAGES = ["zod", "express", "fastify", "hono", "@hono"];

it.each(["express", "express.json", "express.raw", "fastify", "hono", "bun", "deno"])(
  "%s serves each kind of call below a prefix, beside its own routes",
  { timeout: EXAMPLE_TIMEOUT },
  async (framework) => {
    const project = projectWithPrograms(Object.fromEntries(PACKAGES.map((name) => [name, join(MODULES, name)])));
    const [runtime, ...flags] = COMMANDS[framework] ?? [process.execPath];
    expect(JSON.parse(await run(project, runtime, [...flags, "frameworks.mjs", framework]))).toEqual({
      before: [],
      json: { result: 1 },
      first: ["bob: größer"],
      cbor: 2,
      second: ["bob: größer", "ada: b"],
      large: 1 << 20,
      stranger: 403,
      foreign: 403,
      own: "own",
    });
  },
);
