import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { beforeEach, describe, expect, it } from "vitest";
import { defineMachine, startReplica } from "../../../../host/index.js";
import { ReplicaRecord } from "../../../../host/member/directory/replica-record.js";
import { startServer } from "../../../../host/server/index.js";
import { makeProject } from "../../../support/processes/example.js";
import { runCli } from "../../../support/processes/harness.js";
import { freePort } from "../../../support/processes/ports.js";

const counter = defineMachine({
  name: "counter",
  initial: () => ({ count: 0 }),
  commands: { add: (state, amount: number) => (state.count += amount) },
  queries: { count: (state) => state.count },
});
const CAPPED = "commands: { add: (state, amount) => (state.count += Math.min(amount, 10)) }";

let root = "";
/** Of the commands that add 1, 20 and 300. */
let indexes: number[] = [];
const path = (name: string) => join(root, name);
const inspect = (...flags: string[]) => runCli(["inspect", path("data"), ...flags]);

const files = (directory = path("data")) => [
  statSync(directory).mtimeMs,
  readdirSync(directory).map((name) => readFileSync(join(directory, name), "base64")),
];

/** @returns the log of a copy of the directory without snapshots, as after a crash */
function copyAsCrashed(): string {
  cpSync(path("data"), path("crashed"), { recursive: true, filter: (name) => !name.endsWith(".image") });
  return path(`crashed/${readdirSync(path("crashed")).find((name) => name.endsWith(".log"))}`);
}

/** @returns the flags for the counter with some other fields */
function machine(fields = ""): string[] {
  // Bun does not find a new module in a directory that it has listed before.
  const file = join(mkdtempSync(path("machine-")), "machine.mjs");
  const source = `import { defineMachine } from "metalraft";
    const first = {
      name: "counter",
      initial: () => ({ count: 0 }),
      commands: { add: (state, amount) => (state.count += amount) },
      queries: { times: (state, factor) => state.count * factor },
    };
    export const counter = defineMachine({ ...first, ${fields} });`;
  writeFileSync(file, source);
  return ["--machine", file];
}

beforeEach(async () => {
  root = makeProject();
  indexes = [];
  const replica = await startReplica(counter, { data: path("data") });
  replica.on("change", ({ command, index }) => command !== undefined && indexes.push(index));
  for (const amount of [1, 20, 300]) await replica.commands.add(amount);
  await replica.stop();
});

describe("metalraft inspect of a replica", () => {
  it("shows its record, commands and state, and changes nothing", async () => {
    const before = files();
    expect((await inspect()).stdout).toMatch(/machine +counter\nmember +1\n.*add\(20\)\n/s);
    expect((await inspect("--from", `${indexes[2]}`)).stdout).toContain("\n1 command up to index");
    const { code, stdout } = await inspect(...machine());
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(/add\(20\) -> 21.*count: 321.*3 have their recorded outcome/s),
    ]);
    const json = JSON.parse(
      (await inspect(...machine(), "--query", "times=2", "--from", `${indexes[2]}`, "--json")).stdout,
    );
    expect(json).toMatchObject({ queries: { times: 642 }, commands: [{ name: "add", input: 300, result: 321 }] });
    expect(files()).toEqual(before);
  });

  it("counts a single replayed command in the singular", async () => {
    const first = [...machine(), "--until", `${indexes[0]}`];
    expect((await inspect(...first)).stdout).toContain("1 command replayed: 1 has its recorded outcome, and 0 have no");
    rmSync(path("data/outcomes"));
    expect((await inspect(...first)).stdout).toContain("0 have their recorded outcome, and 1 has no record");
  });

  it("reads a log with a torn tail, and a damaged record", async () => {
    appendFileSync(copyAsCrashed(), "half of a record");
    writeFileSync(path("crashed/replica.json"), "{");
    const before = files(path("crashed"));
    expect(await runCli(["inspect", path("crashed"), ...machine()])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("count: 321"),
      stderr: expect.stringMatching(/replica.json is damaged.*torn tail/s),
    });
    expect(files(path("crashed"))).toEqual(before);
  });

  it("lists the commands around a damaged one, and shows the state only before it", async () => {
    const log = copyAsCrashed();
    const bytes = readFileSync(log);
    bytes[bytes.lastIndexOf("add", bytes.lastIndexOf("add") - 1)] = 0;
    writeFileSync(log, bytes);
    const before = files(path("crashed"));
    const damaged = (...flags: string[]) => runCli(["inspect", path("crashed"), ...flags]);
    expect(JSON.parse((await damaged("--json")).stdout).commands).toMatchObject([{ input: 1 }, { input: 300 }]);
    // The leader may have appended an entry of its own between two commands.
    const lastIntact = `${Number(indexes[1]) - 1}`;
    expect((await damaged(...machine())).stderr).toContain(`give --until ${lastIntact},`);
    expect((await damaged(...machine(), "--until", lastIntact)).stdout).toContain("count: 1 ");
    expect(files(path("crashed"))).toEqual(before);
  });

  it("marks the entry of a retry, which must not be sent again", async () => {
    const replica = await startReplica(counter, { data: path("data") });
    await Promise.all([1, 2].map(() => replica.commands.add(4, { key: "once" }))).finally(() => replica.stop());
    expect((await inspect(...machine())).stdout).toMatch(/add\(4\) -> 325\n.*add\(4\) is skipped/);
  });

  it("shows the record and commands of a server, too", async () => {
    const port = await freePort();
    const server = await startServer({ port, data: path("server") });
    await fetch(`http://127.0.0.1:${port}/v1/kv/colour`, { method: "PUT", body: "red" }).finally(() => server.stop());
    const before = files(path("server"));
    expect((await runCli(["inspect", path("server")])).stdout).toMatch(/kind +server.*member +1.*put.*colour.*red/s);
    expect((await runCli(["inspect", path("server"), ...machine()])).stderr).toContain("only for replicas");
    expect(files(path("server"))).toEqual(before);
  });

  it("undoes a command with a backup from before it", async () => {
    await inspect(...machine(), "--until", `${indexes[1]}`, "--backup", path("backup"));
    const replica = await startReplica(counter, { data: path("new"), restore: path("backup") });
    expect(await replica.commands.add(1).finally(() => replica.stop())).toBe(22);
  });

  it("names the first outcome that an edit changes, and writes no backup of that state", async () => {
    const { code, stdout } = await inspect(...machine(CAPPED));
    expect([code, stdout]).toEqual([
      1,
      expect.stringContaining(`differs is at index ${indexes[1]}, now add(20) -> 11`),
    ]);
    await inspect(...machine(CAPPED), "--until", `${indexes[1]}`, "--backup", path("backup"));
    expect(existsSync(path("backup"))).toBe(false);
  });

  it.each(["previous: defineMachine(first),", ""])("runs the migration of a new version (%j)", async (previous) => {
    const migrating = (body: string) => inspect(...machine(`version: 2, ${previous} migrate(state) { ${body} }`));
    expect(await migrating("state.unit = 'm'")).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/count: 321, unit: 'm'.*1 to 2 succeeds/s),
    });
    expect(await migrating("if (state.count > 300) throw new Error('too many')")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("too many"),
    });
  });

  it("runs a migration on the state just before an activation that has failed", async () => {
    const [file, index] = [path("data/replica.json"), Number(indexes[2])];
    const note = { read: () => readFileSync(file, "utf8"), write: async (text: string) => writeFileSync(file, text) };
    await new ReplicaRecord(note, "counter", 1).update({ failedActivations: { [index]: "cancelled" } });
    const upgrade = machine("version: 2, previous: defineMachine(first), migrate(state) { state.unit = 'm' }");
    expect((await inspect(...upgrade, "--until", `${index - 1}`)).stdout).toContain("count: 21, unit: 'm'");
  });

  it("lists the key of a command, so that it can be sent again as it was", async () => {
    const replica = await startReplica(counter, { data: path("data") });
    await replica.commands.add(4000, { key: "order-7" }).finally(() => replica.stop());
    const { commands } = JSON.parse((await inspect("--json")).stdout);
    expect(commands.slice(-2)).toMatchObject([{ input: 300 }, { input: 4000, key: "order-7" }]);
    expect(commands.at(-2)).not.toHaveProperty("key");
  });

  it("lists callers, whose text stays text", async () => {
    const fail = (_: object, fields: unknown) => {
      throw Object.assign(new Error(), fields);
    };
    const known = defineMachine({
      name: "counter",
      caller: v.string(),
      initial: () => ({ count: 0 }),
      commands: { add: fail },
    });
    const replica = await startReplica(known, { data: path("data") });
    const calling = replica.commands.add({ toString: 1, message: "\u001b[2J\n" }, { caller: "ada\u202e" });
    await calling.catch(() => undefined).finally(() => replica.stop());
    const flags = machine(`commands: { add: ${fail} }`);
    const { stdout } = await inspect(...flags);
    expect(stdout).toMatch(/by ['"]ada\\u202e['"] throws ['"]Error: \\x1B\[2J\\n['"]/i);
    expect(stdout).not.toMatch(/[^\P{Cc}\n]|\u202e/u);
    expect(JSON.parse((await inspect("--json")).stdout).commands.at(-1).caller).toBe("ada\u202e");
  });

  it("refuses another machine, an index that it lacks, and a running member", async () => {
    expect((await inspect(...machine('name: "other"'))).stderr).toContain('holds machine "counter"');
    expect((await inspect("--until", "999")).stderr).toContain("the log ends at");
    expect((await inspect("--backup", path("backup"))).stderr).toContain("give --machine");
    expect((await runCli(["inspect", root])).stderr).toContain("has no log");
    const replica = await startReplica(counter, { data: path("data") });
    expect((await inspect().finally(() => replica.stop())).stderr).toContain("stop it");
  });
});
