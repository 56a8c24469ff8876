/** What cannot work on Bun 1.3 says so. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { TestAuthority } from "../host/transport/certificates.js";
import { projectWithPrograms, run, threePorts } from "./programs.js";

const BUN = RUNTIMES["Bun 1.3"];

it("a port warns that it will not answer", async () => {
  const server = spawn(BUN, ["--no-install", "tls-port.mjs"], { cwd: projectWithPrograms() });
  onTestFinished(() => void server.kill());
  const [warning] = await once(createInterface(server.stderr), "line");
  expect(warning).toContain("HTTP ports never answer on this Bun: use Bun 1.5 or newer");
});

it("a member with certificates refuses to start", async () => {
  const args = ["--no-install", "on-disk.mjs", ...(await threePorts()), new TestAuthority().directory];
  await expect(run(projectWithPrograms(), BUN, args)).rejects.toThrow("TransportError: TLS ports never answer");
});
