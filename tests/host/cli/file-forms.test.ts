/** Every file that a command reads is taken in the forms in which people, editors and spreadsheets save it. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import * as v from "#included/valibot";
import { settlePlan } from "../../../host/cli/cluster/cluster-directory.js";
import { readNodeRecord } from "../../../host/member/directory/node-record.js";
import { readReports } from "../../../sim/cli/reports.js";
import { formatHostTrace, readHostTrace, recordHostRun } from "../../../sim/host-world/index.js";
import { formatTrace, readTrace, recordRun } from "../../../sim/trace/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { TestAuthority } from "../transport/certificates.js";

const FORMS: readonly (readonly [name: string, save: (text: string) => Uint8Array | string])[] = [
  ["with a byte-order mark", (text) => `\ufeff${text}`],
  ["with the line ends of Windows", (text) => text.replaceAll("\n", "\r\n")],
  ["in UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le")],
  ["with blank lines and tabs at the end", (text) => `${text.trimEnd()}\t\n \n\n`],
  ["without a line end", (text) => text.trimEnd()],
];
/** Of files in which each line stands for itself. */
const LINE_FORMS: typeof FORMS = [
  ...FORMS,
  ["in quotes", (text) => text.replaceAll(/.+/g, (line) => `"${line.replaceAll('"', '""')}"`)],
  ["with blank lines between", (text) => text.replaceAll("\n", "\n\n")],
];

const identity = { cluster: "0xff", id: 7, origin: "joined", transport: "tcp" };
const plan = { cluster: "0xff", nodes: [{ id: 1, raft: 8201, http: 8101 }] };

test.each(FORMS)("node.json %s", (_, save) => {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, "node.json"), save(`${JSON.stringify(identity, undefined, 2)}\n`));
  expect(readNodeRecord(directory)).toEqual(identity);
});

test.each(FORMS)("cluster.json %s", async (_, save) => {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, "cluster.json"), save(`${JSON.stringify(plan, undefined, 2)}\n`));
  const found = await settlePlan({ directory, nodes: undefined, httpPort: undefined, raftPort: undefined });
  expect(found.cluster).toBe("0xff");
});

describe("traces", async () => {
  const { trace } = recordRun({ seed: 1, nodes: 3, steps: 20 });
  const { trace: hostTrace } = await recordHostRun({ seed: 1, nodes: 3, steps: 200 });

  test.each(LINE_FORMS)("%s", (_, save) => {
    const file = join(temporaryDirectory(), "a.trace");
    writeFileSync(file, save(formatTrace(trace)));
    expect(readTrace(file)).toEqual(trace);
    writeFileSync(file, save(formatHostTrace(hostTrace)));
    expect(readHostTrace(file)).toEqual(hostTrace);
  });
});

describe("reports", () => {
  const schema = v.object({ runs: v.number() });
  const read = (text: Uint8Array | string) => {
    const file = join(temporaryDirectory(), "reports");
    writeFileSync(file, text);
    return readReports(file, schema, "a command");
  };

  test.each(LINE_FORMS)("%s", async (_, save) => {
    expect(await read(save('{"runs":1}\n{"runs":2}\n'))).toEqual([{ runs: 1 }, { runs: 2 }]);
  });

  test("one over several lines, as campaigns write it into their directory", async () => {
    expect(await read(JSON.stringify({ runs: 3 }, null, 2))).toEqual([{ runs: 3 }]);
  });
});

test("certificates and keys, in every form", () => {
  const authority = new TestAuthority();
  const files = authority.files(1);
  const texts = Object.values(files).map((file) => [file, readFileSync(file, "utf8")] as const);
  for (const [, save] of FORMS) {
    for (const [file, text] of texts) writeFileSync(file, save(text));
    expect(authority.credentials(1).current.options).toMatchObject({ cert: expect.stringMatching(/^-----BEGIN/) });
  }
  writeFileSync(files.ca, Uint8Array.of(0x30, 0x82, 0xff));
  expect(() => authority.credentials(1)).toThrow("is no text: convert it to PEM");
});

test("no command reads a file in another way", () => {
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  const directories = ["host/cli", "sim/cli", "sim/trace", "sim/host-world", "sim/spec"];
  const sources = directories.flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, encoding: "utf8" }).map((name) => join(directory, name)),
  );
  const others = sources.filter(
    (name) =>
      name.endsWith(".ts") &&
      /import \{[^}]*\breadFile(Sync)?\b[^}]*\} from "node:fs/.test(readFileSync(join(root, name), "utf8")),
  );
  // No person writes these as text: .wasm files, files of this package, the report of a bundle's check, a pod's own
  // files, /proc, a simulated store.
  expect(others.toSorted()).toEqual(
    [
      "host/cli/boards/boards.ts",
      "host/cli/boards/plan.ts",
      "host/cli/bundle.ts",
      "host/cli/flags/machine-kind.ts",
      "host/cli/init/pack.ts",
      "host/cli/init/starter.ts",
      "host/cli/machine/component.ts",
      "host/cli/machine/deploy.ts",
      "host/cli/machine/earlier.ts",
      "host/cli/machine/machine.ts",
      "host/cli/machine/overview.ts",
      "host/cli/machine/project-directory.ts",
      "host/cli/machine/project.ts",
      "host/cli/pod/kubernetes.ts",
      "host/cli/process/output.ts",
      "host/cli/process/process-table.ts",
      "sim/host-world/replicas/machine-directory.ts",
    ].map((name) => join(name)),
  );
});
