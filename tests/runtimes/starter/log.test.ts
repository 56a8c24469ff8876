/** The starter's server, when its log cannot be written. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, it, onTestFinished, vi } from "vitest";
import { NEWEST_DIRECTORY, RUNTIMES, RUNTIMES_DIRECTORY } from "../../../host/tools/testing/runtimes.mjs";
import { makeProject, ROOT } from "../../support/processes/example.js";
import { freePort } from "../../support/processes/ports.js";
import { TIMEOUT } from "./terminal.js";

it("the starter goes on when the reader of its log has gone", async () => {
  const cwd = makeProject({
    "better-sqlite3": join(NEWEST_DIRECTORY, "node_modules/better-sqlite3"),
    express: join(RUNTIMES_DIRECTORY, "node_modules/express"),
    valibot: join(ROOT, "node_modules/valibot"),
  });
  const entryPoints = [join(ROOT, "docs/examples/starter/src/server.ts")];
  buildSync({ entryPoints, outdir: cwd, bundle: true, format: "esm", packages: "external", tsconfigRaw: {} });
  const env = { PORT: String(await freePort()) };
  const member = spawn(RUNTIMES["Node 24"], ["server.js", "--development"], { cwd, env });
  onTestFinished(() => void member.kill("SIGKILL"));
  const exited = once(member, "exit");
  for (const stream of [member.stdout, member.stderr]) stream.destroy();
  // Without a webhook, each booking writes a line.
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"name":"Ada","seats":1}' };
  const book = () =>
    fetch(`http://127.0.0.1:${env.PORT}/api/v1/commands/book`, request).then(
      ({ ok }) => ok,
      () => false,
    );
  for (let count = 0; count < 4; count++) await vi.waitUntil(async () => member.exitCode !== null || book(), TIMEOUT);
  member.kill("SIGTERM");
  expect(await exited).toEqual([0, null]);
});
