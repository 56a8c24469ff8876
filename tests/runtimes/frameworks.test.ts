/** The recipes of docs/guide/frameworks.md for Express, Fastify and Hono. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect, it } from "vitest";
import { RUNTIMES, RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { EXAMPLE_TIMEOUT } from "../support/processes/example.js";
import { checkTypes, projectWithPrograms, run } from "./programs.js";

const MODULES = join(RUNTIMES_DIRECTORY, "node_modules");
const COMMANDS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  bun: [RUNTIMES.Bun, "--no-install"],
  deno: [RUNTIMES.Deno, "run", "--allow-all", "--no-lock", "--node-modules-dir=manual"],
};
const PACKAGES = ["zod", "express", "express-session", "fastify", "@fastify", "hono", "@hono"];
const TYPES = ["@types/express", "@types/express-session"];

const newProject = () =>
  projectWithPrograms(Object.fromEntries([...PACKAGES, ...TYPES].map((name) => [name, join(MODULES, name)])));
/** Bun and Deno run Hono. */
const recipeOf = (framework: string) =>
  snippet("frameworks", `from "${/express|fastify/.exec(framework)?.[0] ?? "hono"}"`);

it.each(["express", "express.json", "express.raw", "fastify", "hono", "bun", "deno"])(
  "%s serves each kind of call behind its login, beside its own routes",
  { timeout: EXAMPLE_TIMEOUT },
  async (framework) => {
    const project = newProject();
    const { code } = transformSync(recipeOf(framework), { loader: "ts" });
    writeFileSync(join(project, "recipe.js"), code.replace(/^import .*/gm, ""));
    const [runtime, ...flags] = COMMANDS[framework] ?? [process.execPath];
    expect(JSON.parse(await run(project, runtime, [...flags, "frameworks.mjs", framework]))).toEqual({
      before: [],
      json: { result: 1 },
      first: ["bob: größer"],
      cbor: 2,
      second: ["bob: größer", "ada: b"],
      large: 1 << 20,
      renewsCookie: true,
      stranger: 401,
      banned: 451,
      foreign: 403,
      otherPath: 404,
    });
  },
);

it("the recipes give the context its type", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const replica = `import { defineMachine, startReplica } from "metalraft/replica";
    import { z } from "zod";
    const calls = { commands: { hold() {} }, queries: { taken() {}, mine() {} } };
    const replica = await startReplica(defineMachine({ name: "m", caller: z.string(), initial: () => ({}), ...calls }));`;
  const applications = {
    express: `import "express-session";
      declare module "express-session" { interface SessionData { user: string } }
      declare const app: import("express").Express;`,
    fastify: `import "@fastify/session";
      declare module "fastify" { interface Session { user?: string } }
      declare const app: import("fastify").FastifyInstance;`,
    hono: 'declare const app: import("hono").Hono;',
  };
  const misuse = '// @ts-expect-error\nhandler(new globalThis.Request("/"), {});';
  const files = Object.entries(applications).map(([name, app]) => [
    `${name}.ts`,
    replica + app + recipeOf(name) + misuse,
  ]);
  expect(await checkTypes(newProject(), Object.fromEntries(files))).toBe("");
});
