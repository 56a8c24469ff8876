/** The starter under Yarn 4: with its own configuration, and then with Yarn's default, Plug'n'Play. */

import { execSync } from "node:child_process";
import { expect, it } from "vitest";
import { RUNTIMES } from "../../../host/tools/testing/runtimes.mjs";
import { MAIN, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { Terminal } from "./terminal.js";

const YARN = "../node_modules/.bin/yarn";

it("Yarn installs, builds, tests and runs the starter, and Plug'n'Play restores its backup", async () => {
  const registry = new URL(execSync("npm config get registry", { encoding: "utf8" }));
  const [HTTP, ADMIN] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const terminal = new Terminal(RUNTIMES["Node 24"], {
    HTTP,
    ADMIN,
    YARN_NPM_REGISTRY_SERVER: registry.href,
    YARN_UNSAFE_HTTP_WHITELIST: registry.hostname,
    YARN_GLOBAL_FOLDER: temporaryDirectory(),
    YARN_ENABLE_IMMUTABLE_INSTALLS: "0",
    YARN_ENABLE_TELEMETRY: "0",
  });
  const bookAndBackUp = async (variables: string, name: string) => {
    const server = terminal.start(`${variables} ${YARN} start`);
    await server.prints(/serves/);
    await terminal.run(`curl --fail ${HTTP}/api/v1/commands/book -d '{"name":"${name}","seats":1}'`);
    await terminal.run(`${YARN} metalraft backup ${name}.backup --node ${ADMIN}`);
    const overview = await terminal.run(`curl --fail -X POST ${HTTP}/api/v1/queries/overview`);
    await server.pressCtrlC();
    return overview;
  };
  await terminal.run(`npm install --no-save --prefix . @yarnpkg/cli-dist@4.19.0 && node "${MAIN}" init app`);
  terminal.cd("app");
  for (const command of ["install", "build", "test", "workspaces focus --production"])
    await terminal.run(`${YARN} ${command}`);
  expect(await bookAndBackUp("", "Ada")).toContain("Ada");

  await terminal.run(`rm -r .yarnrc.yml node_modules dist/machine data && ${YARN} install`);
  expect(await terminal.run(`${YARN} metalraft bundle src/machine.ts --out dist/machine`)).toContain("better-sqlite3");
  expect(await bookAndBackUp("RESTORE=Ada.backup", "Bob")).toMatch(/Ada.*Bob/);
});
