/** The flags of `serve` from the environment and from a file. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { configure, withSources } from "../../../../host/cli/flags/configuration.js";
import { acceptUnits } from "../../../../host/cli/flags/units.js";
import { serveCommand } from "../../../../host/cli/serve/serve.js";
import { CliProcess, temporaryDirectory } from "../../../support/processes/harness.js";
import { complaintOf } from "../complaint.js";

afterEach(() => void vi.unstubAllEnvs());

/** The flags that `serve` would run with. */
async function flagsOf(content: string | Buffer, ...more: string[]) {
  const file = join(temporaryDirectory(), "node.yaml");
  writeFileSync(file, content);
  const args = ["--config", file, ...more];
  const command = serveCommand().action(() => undefined);
  for (const option of command.options) acceptUnits(option);
  await configure(command, args);
  return command.parse(args, { from: "user" }).opts();
}

test("the command line wins over the environment, and the environment over the file", async () => {
  vi.stubEnv("METALRAFT_HEARTBEAT", "20");
  vi.stubEnv("METALRAFT_ID", "2");
  vi.stubEnv("METALRAFT_JOIN", "a:1 b:2");
  const flags = await flagsOf("data: 007\nid: 1\nheartbeat: 10\nelection_timeout: 2s\njoin: [c:3]", "--id=3");
  expect(flags).toMatchObject({ data: "007", id: 3, heartbeat: 20, electionTimeout: 2000 });
  expect(flags["join"]).toEqual([
    { host: "a", port: 1 },
    { host: "b", port: 2 },
  ]);
  expect((await flagsOf("data: d", "--join", "d:4"))["join"]).toEqual([{ host: "d", port: 4 }]);
});

test("switches are true or false, and the variables that Kubernetes sets do no harm", async () => {
  vi.stubEnv("METALRAFT_PORT", "tcp://10.0.0.1:8101");
  vi.stubEnv("METALRAFT_HTTP_PORT", "tcp://10.0.0.1:8101");
  vi.stubEnv("METALRAFT_EXPLORER", "false");
  const flags = await flagsOf('{ "data": "d", "bootstrap": true, "moved": false, "metrics": "127.0.0.1:9" }');
  expect(flags).toMatchObject({ explorer: false, bootstrap: true, metrics: { port: 9 } });
  expect(Object.keys(flags)).not.toContain("moved");
  expect(await flagsOf("data: d\nmetrics: false")).toMatchObject({ metrics: false });
});

test("a file that Windows saved is read", async () => {
  expect(await flagsOf(Buffer.from("\ufeff# a node\r\ndata: dä\r\nid: 4\r\n", "utf16le"))).toMatchObject({
    data: "dä",
    id: 4,
  });
});

test("no-break spaces of a copied file are spaces, except inside a value", async () => {
  const flags = await flagsOf("data:\u00a0a\u00a0b\njoin:\n\u00a0\u00a0-\u00a0c:1");
  expect(flags).toMatchObject({ data: "a\u00a0b", join: [{ host: "c", port: 1 }] });
});

test.each([
  ["data: d\nhartbeat: 1", "line 2: there is no flag --hartbeat"],
  ["data: d\ndata: e", "line 2: data is set twice"],
  ["data: d\nid: one", 'line 2: "one" is no value for --id. Give a whole number'],
  ['// node 1\n{"data": "d"}', "line 1: remove this comment"],
  ['{\n  "id": 1, // the first\n  "data": "d"\n}', "line 2: remove this comment"],
  ['{\n  /* the first */ "id": 1\n}', "line 2: remove this comment"],
  ["data:", "line 1: give data one value"],
  ['{"data": null}', "line 1: give data one value"],
  ["id: [1, 2]", "line 1: give id one value"],
  ["bootstrap: maybe", "Write true or false."],
  ["no-explorer: true", 'write "explorer: false"'],
  ["data=d", 'line 1: write a line for each flag, such as "data: data/1"'],
])("%j is refused with its line", async (content, message) => {
  await expect(flagsOf(content)).rejects.toThrow(message);
});

test("a bad variable is named", async () => {
  vi.stubEnv("METALRAFT_QUOTA_BYTES", "lots");
  await expect(flagsOf("data: d")).rejects.toThrow('METALRAFT_QUOTA_BYTES: "lots" is no value for --quota-bytes');
});

test("an error about two settings names the variable and the line that they come from", async () => {
  const data = temporaryDirectory();
  const file = join(data, "node.yaml");
  writeFileSync(file, "id: 1\nelection-timeout: 100\nmember: 1=127.0.0.1:1,http=127.0.0.1:2");
  vi.stubEnv("METALRAFT_HEARTBEAT", "90");
  const serve = new CliProcess(["serve", "--config", file, "--cluster", "c", "--data", join(data, "1")]);
  await serve.ended;
  expect(serve.stderr).toMatch(
    /half of it \(--election-timeout comes from .*node.yaml.*line 2; --heartbeat comes from METALRAFT_HEARTBEAT\)/,
  );
});

test("an error that quotes only a value names its source, too", () => {
  const settings = new Map([
    ["id", { source: "METALRAFT_ID", values: ["1"] }],
    ["member", { source: "METALRAFT_MEMBER", values: ["1=a:1,http=a:2"] }],
  ]);
  expect(withSources("node 1: a:2 is in use", settings)).toBe(
    "node 1: a:2 is in use (--member comes from METALRAFT_MEMBER)",
  );
  expect(withSources("node 1 has failed", settings)).toBe("node 1 has failed");
});

test.each([
  ["METALRAFT_CONFIG", "absent", "serve"],
  ["METALRAFT_CERTS", "absent", "status --node 127.0.0.1:1"],
  ["METALRAFT_PASSWORD_FILE", "absent", "user list --user ann --node 127.0.0.1:1"],
  ["METALRAFT_HTTP", "127.0.0.1:1", "serve --id 1 --cluster c --data absent --bootstrap --listen 127.0.0.1:1"],
])("an error about %s names it", async (name, value, line) => {
  vi.stubEnv(name, value);
  expect(await complaintOf(line.split(" "))).toContain(`comes from ${name}`);
});
