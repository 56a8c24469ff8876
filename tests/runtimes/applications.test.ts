/** Schemas, timers and keys with the libraries that applications use. */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { EXAMPLE_TIMEOUT, makeProject } from "../support/processes/example.js";
import { projectWithPrograms, run } from "./programs.js";

function projectWith(...names: string[]): (program: string) => string {
  const cwd = makeProject(
    Object.fromEntries(names.map((name) => [name, join(RUNTIMES_DIRECTORY, "node_modules", name)])),
  );
  return (input) => {
    const { stderr, stdout } = spawnSync(process.execPath, ["--input-type=module"], {
      cwd,
      input,
      encoding: "utf8",
      timeout: EXAMPLE_TIMEOUT,
    });
    return stdout + stderr;
  };
}

it("zod and ArkType name the path of a bad input", { timeout: EXAMPLE_TIMEOUT }, () => {
  const output = projectWith(
    "zod",
    "arktype",
  )(`
    import { type } from "arktype";
    import { defineMachine, startReplica } from "metalraft";
    import { z } from "zod";
    const count = (_, { seats }) => seats.length;
    const inputs = { zod: z.object({ seats: z.array(z.string()) }), ark: type({ seats: "string[]" }) };
    const replica = await startReplica(defineMachine({ name: "m", initial: () => ({}), inputs, commands: { zod: count, ark: count } }));
    for (const command of Object.values(replica.commands))
      console.log(await command({ seats: ["A1"] }), await command({ seats: ["A1", 2] }).catch(({ path }) => path));
    await replica.stop();`);
  expect(output).toBe("1 input.seats[1]\n".repeat(2));
});

it("an asynchronous check of zod runs once, and may throw", { timeout: EXAMPLE_TIMEOUT }, () => {
  const output = projectWith("zod")(`
    import { defineMachine, startReplica } from "metalraft";
    import { z as z4 } from "zod";
    import { z as z3 } from "zod/v3";
    for (const z of [z4, z3]) {
      let runs = 0;
      const inputs = { add: z.string().refine(async (text) => ++runs && new URL(text).protocol === "https:") };
      const machine = defineMachine({ name: "m", initial: () => ({}), inputs, commands: { add: () => runs } });
      const replica = await startReplica(machine, { onNotice() {} });
      for (const text of ["https://a", "a", "http://a"]) console.log(await replica.commands.add(text).catch(({ name }) => name));
      await replica.stop();
    }`);
  expect(output).toBe("1\nNotAppliedError\nInputError\n".repeat(2));
});

it("several checks of zod may throw in one call", { timeout: EXAMPLE_TIMEOUT }, () => {
  const output = projectWith("zod")(`
    import { setTimeout } from "node:timers/promises";
    import { defineMachine, startReplica } from "metalraft";
    import { z as z4 } from "zod";
    import { z as z3 } from "zod/v3";
    const [slow, isUrl] = [() => setTimeout(20, true), async (text) => new URL(text)];
    for (const z of [z4, z3]) {
      const url = () => z.string().refine(isUrl);
      for (const shape of [
        { a: url().refine(isUrl) },
        { a: z.string().refine(slow).superRefine(isUrl).optional() },
        { a: url(), b: z.array(z.object({ c: url() })) },
      ]) {
        const machine = defineMachine({ name: "m", initial: () => ({}), inputs: { add: z.object(shape) }, commands: { add: () => 1 } });
        const { commands } = await startReplica(machine, { onNotice() {} });
        const add = (a) => commands.add({ a, b: [{ c: a }] }).catch(({ name }) => name);
        console.log(await add("a"), await slow(), await add("https://a"));
      }
    }
    process.exit();`);
  expect(output).toBe("NotAppliedError true 1\n".repeat(6));
});

it("a listener keeps the process running if a check of an inner schema throws", { timeout: EXAMPLE_TIMEOUT }, () => {
  const output = projectWith("zod")(`
    import { setImmediate } from "node:timers/promises";
    import { defineMachine, startReplica } from "metalraft";
    import { z } from "zod";
    process.on("unhandledRejection", ({ code }) => console.log(code));
    process.on("rejectionHandled", () => {});
    const inner = z.string().refine(() => setImmediate(true)).refine(async (text) => new URL(text));
    const inputs = { add: z.string().transform((text) => inner.parseAsync(text)) };
    const machine = defineMachine({ name: "m", initial: () => ({}), inputs, commands: { add: () => 1 } });
    const replica = await startReplica(machine, { onNotice() {} });
    for (const text of ["a", "https://a"]) console.log(await replica.commands.add(text).catch(({ name }) => name));
    await replica.stop();`);
  expect(output).toBe("ERR_INVALID_URL\nNotAppliedError\n1\n");
});

it("seeded schemas of zod leave no rejection unhandled", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const project = projectWithPrograms({ zod: join(RUNTIMES_DIRECTORY, "node_modules/zod") });
  const output = await run(project, process.execPath, ["zod-checks.mjs"]);
  expect(output.split("\n")).toEqual(Array(2).fill("InputError NotAppliedError result"));
});

it("a caller's fields in an error do not stop a member on SQLite", { timeout: EXAMPLE_TIMEOUT }, () => {
  const output = projectWith("better-sqlite3")(`
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const refuse = (_, fields) => { throw Object.assign(new Error(fields.message), fields); };
    const store = sqliteStore((file) => new Database(file));
    const machine = defineDurableMachine({ name: "m", ...store, commands: { refuse }, queries: { refuse } });
    const replica = await startReplica(machine, { data: "data" });
    for (const fields of [
      { code: "SQLITE_CORRUPT", message: "database disk image is malformed" },
      { code: "EIO", syscall: "write", message: "EIO: i/o error, write" },
      { code: { toString: 1 }, message: "no" },
    ])
      for (const { refuse } of [replica.commands, replica.queries])
        console.log(await refuse(fields).catch(({ message }) => message === fields.message));
    await replica.stop();`);
  expect(output).toBe("true\n".repeat(6));
});

it("SQLite keeps a key's outcome and a timer, although its process dies right at the commit", {
  timeout: EXAMPLE_TIMEOUT,
}, () => {
  const program = (dies: boolean) => `
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const store = sqliteStore((file) => new Database(file));
    let hasRun = false;
    const machine = defineDurableMachine({
      name: "m",
      ...store,
      async transaction(...all) {
        await store.transaction(...all);
        if (hasRun && ${dies}) process.kill(process.pid, "SIGKILL");
      },
      initial: (db) => db.exec("CREATE TABLE holds (until INTEGER)"),
      commands: {
        hold: (db, _, { now }) => (hasRun = true) && db.prepare("INSERT INTO holds VALUES (?)").run(now + 100).changes,
        expire: (db) => void db.exec("DELETE FROM holds"),
      },
      queries: { count: (db) => db.prepare("SELECT count(*) FROM holds").pluck().get() },
      due: { expire: (db) => db.prepare("SELECT min(until) FROM holds").pluck().get() },
    });
    const replica = await startReplica(machine, { data: "data", onNotice() {} });
    console.log(await replica.commands.hold(undefined, { key: "k" }), hasRun);
    for await (const count of replica.watch.count()) if (count === 0) await replica.stop();`;
  const run = projectWith("better-sqlite3");
  expect([run(program(true)), run(program(false))]).toEqual(["", "1 false\n"]);
});

it("SQLite works through equal deadlines, and backs off a command that leaves them", {
  timeout: EXAMPLE_TIMEOUT,
}, () => {
  const output = projectWith("better-sqlite3")(`
    import Database from "better-sqlite3";
    import { defineDurableMachine, sqliteStore, startReplica } from "metalraft";
    const earliest = (status) => (db) => db.prepare("SELECT min(at) FROM Jobs WHERE status = ?").pluck().get(status);
    const machine = defineDurableMachine({
      name: "m",
      ...sqliteStore((file) => new Database(file)),
      initial: (db) => db.exec("CREATE TABLE jobs (at, status, mails);" + "INSERT INTO jobs VALUES (1, 'pending', 0);".repeat(100)),
      commands: {
        start: (db) => void db.exec("UPDATE jobs SET status = 'running' WHERE rowid = (SELECT rowid FROM jobs WHERE status = 'pending')"),
        remind: (db) => void db.exec("UPDATE jobs SET mails = mails + 1"),
      },
      queries: { mails: (db) => earliest("pending")(db) ? 0 : db.prepare("SELECT mails FROM jobs").pluck().get() },
      due: { start: earliest("pending"), remind: earliest("running") },
    });
    const onNotice = ({ kind, message }) => kind === "due-stuck" && console.log(message.split(",")[0]);
    const replica = await startReplica(machine, { data: "data", onNotice });
    for await (const mails of replica.watch.mails()) if (mails > 3) await replica.stop();`);
  expect(output).toBe('command "remind" is still due after 3 runs\n');
});
