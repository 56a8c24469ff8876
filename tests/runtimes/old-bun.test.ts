/** What cannot work on Bun 1.3 says so. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { RUNTIMES } from "../../host/tools/testing/runtimes.mjs";
import { TestAuthority } from "../host/transport/certificates.js";
import { ROOT } from "../support/processes/example.js";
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

it.each(["get a", "status", "backup copy"])("%s sends no password in plain text despite --certs", async (words) => {
  let connections = 0;
  const node = createServer((socket) => {
    connections += 1;
    socket.destroy();
  });
  await once(node.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void node.close());
  const address = `127.0.0.1:${(node.address() as AddressInfo).port}`;
  const flags = ["--node", address, "--certs", new TestAuthority().directory, "--user", "ann:secret"];
  const args = [join(ROOT, "dist/host/cli/main.js"), ...words.split(" "), ...flags];
  await expect(run(projectWithPrograms(), BUN, args)).rejects.toThrow("would send the request without TLS");
  expect(connections).toBe(0);
});
