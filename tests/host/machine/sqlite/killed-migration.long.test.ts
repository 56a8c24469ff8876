/** Three processes restore an older backup whose migration needs a copy, and each is killed while it works on that. */

import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { makeProject } from "../../../support/processes/example.js";
import { freePorts } from "../../../support/processes/ports.js";
import { BETTER_SQLITE, SQLITE_DRIVER, WITHOUT_SQLITE } from "../../../support/sqlite.js";
import { Project } from "../bundle/project.js";

const LIST = [
  `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE notes (owner REFERENCES users ON DELETE CASCADE);
   INSERT INTO users VALUES (1), (2), (3)`,
  "DELETE FROM users WHERE id = 2",
  "DELETE FROM users WHERE id = 3; SELECT reached()",
];
const machineOf = (list: string[]) => `import { defineDurableMachine, sqliteStore } from "metalraft/replica";
  import ${SQLITE_DRIVER === "node:sqlite" ? "{ DatabaseSync as Driver }" : "Driver"} from "${SQLITE_DRIVER}";
  function open(file) {
    const db = new Driver(file);
    db.function("reached", () => Number(process.emit("reached", file)));
    return db;
  }
  export default defineDurableMachine({ name: "notes", ...sqliteStore(open), migrations: ${JSON.stringify(list)},
    strict: true, commands: { fill: (db) => void db.exec("INSERT INTO notes SELECT id FROM users") },
    queries: { owners: (db) => db.prepare("SELECT group_concat(owner) AS owners FROM notes").get().owners } });`;
const BACKUP = `import { startReplica } from "metalraft/replica";
  import machine from "./old.mjs";
  const replica = await startReplica(machine);
  await replica.commands.fill();
  await replica.backup("backup");
  await replica.stop();`;
const MEMBER = `import { startReplica } from "metalraft/replica";
  import machine from "./new.mjs";
  let { killAt, ...options } = JSON.parse(process.argv[2]);
  process.on("reached", (file) => file.endsWith(".new") && --killAt === 0 && process.kill(process.pid, "SIGKILL"));
  const replica = await startReplica(machine, { ...options, bundle: "out", restore: "backup", timeout: Infinity });
  await replica.commands.fill(undefined, { key: "once" });
  process.send(await replica.queries.owners());`;

it("members that are killed between two cascades all reach production's rows", async ({ skip }) => {
  skip(...WITHOUT_SQLITE);
  const project = new Project(makeProject({ "better-sqlite3": BETTER_SQLITE }));
  project.write({
    "old.mjs": machineOf(LIST.slice(0, 1)),
    "new.mjs": machineOf(LIST),
    "backup.mjs": BACKUP,
    "member.mjs": MEMBER,
  });
  project.node("backup.mjs");
  expect(await project.run("bundle", "new.mjs", "--out", "out")).toMatchObject({ code: 0 });
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const start = (id: number, killAt: number) => {
    const args = ["member.mjs", JSON.stringify({ id, members, data: `data/${id}`, killAt })];
    const child = spawn(process.execPath, args, {
      cwd: project.path("."),
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    return new Promise((resolve) => child.once("message", resolve).once("exit", () => resolve("ended")));
  };
  const run = async (id: number, killAt: number) => {
    const files = () => readdirSync(project.path(`data/${id}/machine`)).join();
    expect(await start(id, killAt)).toBe("ended");
    expect(files()).toContain("state.db.new");
    expect(await start(id, 0)).toBe("1,1");
    expect(files()).not.toContain("state.db.new");
  };
  // On the copy, the last script runs twice in the rehearsal, and twice in the activation.
  await Promise.all([run(1, 1), run(2, 3), run(3, 4)]);
});
