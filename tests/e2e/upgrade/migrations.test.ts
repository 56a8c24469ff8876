/**
 * Members of the previous release beside those of this one, with a list of `migrations` whose result depends on foreign
 * keys.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { isVersion } from "../../../host/tools/release/versions.mjs";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { type Database, openDatabase, WITHOUT_SQLITE } from "../../support/sqlite.js";
import { RELEASES } from "./older.js";

type Library = typeof present;

const ALL = [1, 2, 3];
const REBUILD = `CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM users; DROP TABLE users;
  ALTER TABLE next RENAME TO users`;
/** Run as one script, a pair of these leaves the note of the deleted user to the new one. */
const REUSE = ["DELETE FROM users WHERE id = (SELECT max(owner) FROM notes)", "INSERT INTO users VALUES (NULL)"];
const LIST = [
  `CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE notes (owner REFERENCES users ON DELETE CASCADE);
   INSERT INTO users VALUES (1), (2); INSERT INTO notes VALUES (1), (2)`,
  REBUILD,
  ...REUSE,
  ...REUSE,
];

function machineOf(library: Library, length: number): present.Machine {
  return library.defineDurableMachine({
    name: "notes",
    ...library.sqliteStore(openDatabase),
    strict: true,
    migrations: LIST.slice(0, length),
    ...(length > 1 && { previous: machineOf(library, length - 1) }),
    commands: { touch() {} },
    queries: { notes: (db: Database) => db.prepare("SELECT count(*) AS n FROM notes").get()?.["n"] },
  }) as present.Machine;
}

async function openCluster() {
  const directory = temporaryDirectory();
  const [spare, ...addresses] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const running = new Map<number, present.Replica>();
  onTestFinished(async () => void (await Promise.all([...running.values()].map((replica) => replica.stop()))));
  /** Deletes the member's database, and leaves no snapshot, so each start replays the whole log. */
  const start = async (id: number, library: Library, length: number) => {
    await running.get(id)?.node.stop();
    await running.get(id)?.stop();
    const data = join(directory, `${id}`);
    rmSync(join(data, "machine"), { recursive: true, force: true });
    const place = id in members ? { members } : { join: members[1], address: spare };
    const options = { id, data, timeout: 60_000, onNotice() {}, ...place } as present.ReplicaOptions;
    const replica = await library.startReplica(machineOf(library, length), options);
    running.set(id, replica);
    return replica;
  };
  const expectAll = async (version: number, notes: number) => {
    for (const replica of running.values()) {
      await expect.poll(() => replica.isReady && replica.version, { timeout: 20_000 }).toBe(version);
      await replica.commands["touch"]?.();
      expect(await replica.queries["notes"]?.()).toBe(notes);
    }
  };
  return { expectAll, start };
}

beforeEach(({ skip }) => skip(...WITHOUT_SQLITE));

// Earlier releases lack the option, and later ones run a list as this one does.
describe.each(RELEASES.filter(({ name }) => !isVersion(name) || name === "1.0.0"))("beside $name", ({ load }) => {
  test("members stay equal through a migration before, during and after the upgrade", async () => {
    const earlier: Library = await load("");
    const { expectAll, start } = await openCluster();
    await Promise.all(ALL.map((id) => start(id, earlier, 1)));
    await expectAll(1, 2);
    for (const id of ALL) await start(id, earlier, 2);
    await expectAll(2, 2);
    for (const id of ALL) await start(id, id === 3 ? earlier : present, 4);
    await expectAll(4, 2);
    for (const id of ALL) await start(id, present, 6);
    await expectAll(6, 1);
    await expect(start(4, earlier, 6)).rejects.toThrow("metalraft 1.0.0 cannot repeat");
    await start(2, present, 6);
    await expectAll(6, 1);
  });

  test("a cluster that both releases have founded is equal, and so are its joiners", async () => {
    const earlier: Library = await load("");
    const { expectAll, start } = await openCluster();
    await Promise.all(ALL.map((id) => start(id, id === 3 ? earlier : present, 2)));
    await start(4, earlier, 2);
    await expectAll(2, 0);
  });

  test("a founding member of the earlier release that comes late stops until it is upgraded", async () => {
    const { expectAll, start } = await openCluster();
    await Promise.all([1, 2].map((id) => start(id, present, 2)));
    await expectAll(2, 2);
    const failure = await start(3, await load(""), 2).then(
      (replica) => new Promise((resolve) => replica.on("error", resolve)),
      String,
    );
    expect(String(failure)).toContain("upgrade metalraft");
    await start(3, present, 2);
    await expectAll(2, 2);
  });
});
