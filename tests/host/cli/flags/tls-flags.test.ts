/** When commands and nodes speak TLS, and with which files. */

import type { AddressInfo } from "node:net";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { COMMANDS, loadCommand } from "../../../../host/cli/commands.js";
import { httpAddress } from "../../../../host/cli/flags/flags.js";
import { credentialFiles, expectNoTls } from "../../../../host/cli/flags/tls-flags.js";
import { TestAuthority } from "../../transport/certificates.js";

const HANDSHAKE = 22;

/** What a command sends first to a port that says nothing. */
async function firstBytesOf(command: string, args: (port: number) => readonly string[]): Promise<Buffer> {
  const sent: Buffer[] = [];
  const server = createServer((socket) => {
    socket
      .on("error", () => undefined)
      .once("data", (bytes) => {
        sent.push(bytes);
        socket.destroy();
      });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
  });
  const listing = COMMANDS.find(({ name }) => name === command);
  if (listing === undefined) throw new RangeError(`there is no command ${command}`);
  const { port } = server.address() as AddressInfo;
  const called = (await loadCommand(listing)).parseAsync([...args(port), "--timeout", "1"], { from: "user" });
  await expect(called).rejects.toThrow();
  return Buffer.concat(sent);
}

test.each([
  ["get", ["a"]],
  ["status", []],
  ["user", ["list"]],
  ["import", ["http://127.0.0.1:1"]],
])("%s sends nothing in clear text to https://", async (command, args) => {
  const sent = await firstBytesOf(command, (port) => [
    ...[...args, "--user", "ann:s3cret"],
    ...["--node", `https://127.0.0.1:${port}`],
  ]);
  expect(sent[0]).toBe(HANDSHAKE);
});

test("--cert and --key name another certificate than the directory's", () => {
  const [ca, own] = [join("certs", "ca.pem"), { cert: "bob.pem", key: "bob-key.pem" }];
  const files = { ca, cert: join("certs", "client.pem"), key: join("certs", "client-key.pem") };
  expect(credentialFiles({ certs: "certs" }, "client")).toEqual(files);
  expect(credentialFiles({ certs: "certs", ...own }, "client")).toEqual({ ca, ...own });
  expect(credentialFiles({ certs: "certs", ca: "other.pem" }, "client")).toEqual({ ca: "other.pem" });
  expect(() => credentialFiles(own, "client")).toThrow("--cert and --key need --ca or --certs");
  expect(() => credentialFiles({ certs: "certs", key: own.key }, "client")).toThrow("give both");
});

test("a certificate that a directory lacks is named, with the command that makes it", () => {
  const { directory: certs } = new TestAuthority();
  expect(credentialFiles({ certs }, "node-4", "nodes")).toMatchObject({ cert: join(certs, "nodes.pem") });
  const hint = `metalraft certs --directory ${certs}`;
  expect(() => credentialFiles({ certs }, "node-4")).toThrow(
    `node-4.pem is missing: make it with ${hint} --node 4=HOST`,
  );
  expect(() => credentialFiles({ certs }, "bob")).toThrow(`bob.pem is missing: make it with ${hint} --client bob`);
});

test("a node without certificates neither serves nor joins at https://", () => {
  const [plain, secure] = [httpAddress("http://a:1"), httpAddress("https://[::1]:2")];
  expectNoTls({ "--http": [plain], "--join": [plain] });
  expect(() => expectNoTls({ "--http": [plain], "--join": [plain, secure] })).toThrow(
    "--join https://[::1]:2 takes certificates, and this node has none: give --secret-file or --certs",
  );
});
