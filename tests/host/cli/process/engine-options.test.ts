/** A server runs with one thread beside its event loop, however it was started. */

import { expect, test } from "vitest";
import {
  type ProcessToReplace,
  serverOptions,
  takeServerOptions,
} from "../../../../host/cli/process/engine-options.js";

const NODE = "/usr/bin/node";
const STARTED: ProcessToReplace = {
  argv: [NODE, "/opt/main.js", "serve", "--id", "1"],
  execArgv: ["--enable-source-maps"],
  execPath: NODE,
  env: { HOME: "/root" },
  platform: "linux",
};

/** The command that replaces the process; undefined if it goes on as it is. */
function replaced(current: Partial<ProcessToReplace>): unknown[] | undefined {
  let call: unknown[] | undefined;
  const execve: ProcessToReplace["execve"] = (...all) => {
    call = all;
  };
  takeServerOptions({ ...STARTED, execve, ...current });
  return call;
}

test("the program starts again with the option, and with all that it was given", () => {
  const argv = [NODE, "--enable-source-maps", "--v8-pool-size=1", "/opt/main.js", "serve", "--id", "1"];
  expect(replaced({})).toEqual([NODE, argv, { HOME: "/root" }]);
});

test("it goes on as it is if the number was chosen, if its starter speaks with it, and where nothing else is possible", () => {
  expect(replaced({ execArgv: ["--v8-pool-size=1"] })).toBeUndefined();
  expect(replaced({ env: { NODE_OPTIONS: "--v8_pool_size=4" } })).toBeUndefined();
  expect(replaced({ connected: true })).toBeUndefined();
  expect(replaced({ platform: "win32" })).toBeUndefined();
  expect(replaced({ execve: undefined })).toBeUndefined();
});

test("a node of a local cluster gets the option unless the operator has chosen the number", () => {
  expect(serverOptions(STARTED)).toEqual(["--v8-pool-size=1"]);
  expect(serverOptions({ ...STARTED, env: { NODE_OPTIONS: "--v8-pool-size=2" } })).toEqual([]);
});
