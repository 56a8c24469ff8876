/** A command's temporary files are removed, however it ends. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, expect, test, vi } from "vitest";
import { INDEX_HEADER, TERM_HEADER } from "../../../../host/port/routes/backup.js";
import { RemotePipe } from "../../../../sim/engines/remote/pipe.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";

const MAIN = fileURLToPath(new URL("../../../../dist/host/cli/main.js", import.meta.url));

afterEach(() => {
  vi.unstubAllEnvs();
});

test("a run in real time that is interrupted leaves no files", async () => {
  const directory = temporaryDirectory();
  const run = spawn(process.execPath, [MAIN, "sim", "--real-time", "--nodes", "1", "--seconds", "60"], {
    env: { ...process.env, TMPDIR: directory },
    stdio: ["ignore", "ignore", "pipe"],
  });
  await once(run.stderr, "data");
  expect(readdirSync(directory)).toEqual([expect.stringMatching(/^metalraft-real-time-/)]);
  run.kill("SIGINT");
  expect(await once(run, "exit")).toEqual([130, null]);
  expect(readdirSync(directory)).toEqual([]);
});

test("a backup that is interrupted leaves no files", async () => {
  const directory = temporaryDirectory();
  const node = createServer((_, response) => {
    // More than is buffered before the file is made.
    response.writeHead(200, { [INDEX_HEADER]: "1", [TERM_HEADER]: "1" }).write(Buffer.alloc(4 << 20));
  });
  await once(node.listen(0, "127.0.0.1"), "listening");
  const { port } = node.address() as AddressInfo;
  const run = spawn(process.execPath, [MAIN, "backup", join(directory, "backup"), "--node", `127.0.0.1:${port}`]);
  await vi.waitFor(() => expect(readdirSync(directory)).toEqual([expect.stringMatching(/^backup\..*\.part$/)]), 20_000);
  run.kill("SIGTERM");
  expect(await once(run, "exit")).toEqual([143, null]);
  expect(readdirSync(directory)).toEqual([]);
  node.closeAllConnections();
  node.close();
});

test("a process that is driven through pipes has no files while it runs, and its complaint is told", () => {
  const directory = temporaryDirectory();
  vi.stubEnv("TMPDIR", directory);
  const echo = new RemotePipe({ program: "cat", args: [] });
  expect(readdirSync(directory)).toEqual([]);
  echo.write(Uint8Array.of(1, 2, 3));
  echo.need(3);
  expect([...echo.input.bytes.subarray(echo.start, echo.start + 3)]).toEqual([1, 2, 3]);
  echo.close();
  const broken = new RemotePipe({ program: "sh", args: ["-c", "echo no luck >&2"] });
  expect(() => broken.need(1)).toThrow(/: no luck$/);
});
