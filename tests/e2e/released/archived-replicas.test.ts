/** The directories and backups of replicas open intact on every member, and take further commands. */

import { createHash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { assert, describe, expect, it } from "vitest";
import { TIME_SLICER } from "../../../host/base/time-slicer.js";
import {
  callHandler,
  KeyReusedError,
  loadMachine,
  type Machine,
  type Replica,
  type ReplicaOptions,
} from "../../../host/index.js";
import { loadBundle } from "../../../host/machine/bundle/load.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { NEWEST_CLUSTER_VERSION } from "../../../host/replica/state/cluster-version.js";
import { BETTER_SQLITE, WITHOUT_SQLITE } from "../../support/sqlite.js";
import { Archive } from "./archive.js";
import { desk, hall, jobs, lottery, notes, offices, shelf, store } from "./archived-machines.js";

const outcomeOf = (call: Promise<unknown> | undefined) =>
  call?.then(
    (result) => ({ result }),
    ({ code, message, name }) => ({ error: { name, message, code } }),
  );

/** Sends a recorded request of the release's own client again. */
async function resend(replica: Replica, base64: string, caller?: object): Promise<string> {
  const init = { method: "POST", body: Buffer.from(base64, "base64"), headers: { "content-type": "application/cbor" } };
  const handle = callHandler(replica, { calls: true, authorize: () => caller ?? true });
  return (await handle(new Request("http://localhost/v1/commands", init))).text();
}

/** Waits for the result, because overdue timers and activations come after the start. */
async function expectResult(replicas: Replica[], query: string, result: unknown): Promise<void> {
  for (const { queries } of replicas) await expect.poll(() => queries[query]?.()).toEqual(result);
}

describe("0.3.0", () => {
  it.each(["office", "office.backup"])("%s keeps its state, timers, keys and sessions", async (part) => {
    interface Office {
      state: { sales: unknown[]; alarms: [string, number][]; rung: string[] };
      keys: Record<string, [input: unknown, outcome: unknown]>;
      batches?: { body: string; receipt: string }[];
    }
    const archive = new Archive("0.3.0");
    const { batches = [], keys, state } = archive.expected<Office>(part.replace("office.", ""));
    const replicas = await archive.start(offices().second, part);
    for (const replica of replicas) {
      for (const [key, [input, outcome]] of Object.entries(keys))
        expect(await outcomeOf(replica.commands["sell"]?.(input, { key }))).toEqual(outcome);
      for (const { body, receipt } of batches) expect(await resend(replica, body)).toContain(receipt);
    }
    const overdue = state.alarms.map(([name]) => name).filter((name) => name.endsWith("soon"));
    const alarms = state.alarms.filter(([name]) => !overdue.includes(name));
    await expectResult(replicas, "all", { ...state, alarms, rung: [...state.rung, ...overdue] });
    expect(await replicas[0]?.commands["sell"]?.({ item: "new" })).toBe(`receipt ${state.sales.length + 1} for 10`);
  });

  it("the recorded outcomes accept the same code, and stop edited code", async () => {
    const archive = new Archive("0.3.0");
    await expectResult(await archive.start(offices().first, "lone"), "all", archive.expected("lone"));
    await expect(new Archive("0.3.0").start(offices(6).first, "lone")).rejects.toThrow(/sell/);
  });

  it.for(["jobs", "jobs.backup"])("%s keeps its SQLite rows, timers and keys", async (part, { skip }) => {
    skip(...WITHOUT_SQLITE);
    const archive = new Archive("0.3.0");
    const { backup, rows } = archive.expected<Record<"rows" | "backup", { id: number; body: string }[]>>("jobs");
    const recorded = part === "jobs" ? rows : backup;
    const waiting = recorded.filter(({ body }) => body !== "soon");
    const replicas = await archive.start(jobs, part);
    for (const { commands } of replicas)
      for (const { body, id } of waiting) expect(await commands["push"]?.({ body }, { key: body })).toBe(id);
    await expectResult(replicas, "all", waiting);
    expect(await replicas[0]?.commands["push"]?.({ body: "new" })).toBe(recorded.length + 1);
  });

  it("a typed .wasm machine replays the switch to its second file", async () => {
    const archive = new Archive("0.3.0");
    const report = archive.expected<{ openings: number }>("valve");
    const replicas = await archive.start(await loadMachine(archive.path("valve-2.wasm")), "valve");
    await expectResult(replicas, "report", { ...report, isOpen: false });
    expect(await replicas[0]?.commands["open"]?.({ seconds: 1 })).toBe(report.openings + 1);
  });
});

it.each(["desk", "desk.backup"])("0.4.0: %s keeps its keys and sessions bound to their callers", async (part) => {
  type Desk = { state: { notes: unknown[] }; keys: object; batches?: { body: string; result: string }[] };
  const ada = { user: "ada", roles: ["staff"], team: { name: "grüß", floor: 2 } };
  const bob = { user: "bob" };
  const archive = new Archive("0.4.0");
  const recorded = archive.expected<Desk & { backup: Desk }>("desk");
  const { batches = [], keys, state } = part === "desk" ? recorded : recorded.backup;
  const replicas = await archive.start(desk(), part);
  const by = (caller: object, key: string) => ({ caller, key });
  for (const replica of replicas) {
    for (const [key, outcome] of Object.entries(keys)) {
      expect(await outcomeOf(replica.commands["write"]?.(key, by(ada, key)))).toEqual(outcome);
      await expect(replica.commands["write"]?.(key, by(bob, key))).rejects.toThrow(KeyReusedError);
    }
    for (const { body, result } of batches) {
      expect(await resend(replica, body, ada)).toContain(result);
      expect(await resend(replica, body, bob)).not.toContain(result);
    }
  }
  await expectResult(replicas, "all", state);
  expect(await replicas[0]?.commands["write"]?.("new", by(bob, "new"))).toBe(`memo ${state.notes.length + 1} of bob`);
});

it("0.5.0: strict SQLite keeps its rows, and the digest that members of different releases compare", async (test) => {
  test.skip(...WITHOUT_SQLITE);
  const directory = async () => new Archive("0.5.0").path("store/1/machine");
  const opened = await store.openStore({ id: 1, directory, hasLog: true, slicer: TIME_SLICER });
  assert(opened.comparedState && store.digest?.method);
  const hash = createHash("sha256").update(store.digest.method);
  for await (const piece of opened.comparedState(() => {}, store.digest)) hash.update(piece);
  await opened.close?.();
  const archive = new Archive("0.5.0");
  expect(hash.digest("hex")).toBe(archive.expected("digest"));
  const replicas = await archive.start(store, "store");
  await expectResult(replicas, "all", archive.expected("store"));
  expect(await replicas[2]?.commands["add"]?.("new")).toBe(5);
});

describe("bundles, as their releases built them", () => {
  const WITHOUT_DRIVER = [!existsSync(BETTER_SQLITE), "the bundle imports better-sqlite3"] as const;
  const SHOPS = ["shop", "shop without its database"];
  /** An external package of the bundles of 0.7.0. */
  const MARKS = {
    "node_modules/marks/package.json": '{ "type": "module", "exports": { "import": "./index.js" } }',
    "node_modules/marks/index.js": 'export default (text) => "<" + text + ">"; export const unit = "cm";',
  };

  /** Starts the members, and checks their state. Returns the commands of the last one, and the state's length. */
  async function open(release: string, built: string, title: string) {
    const archive = new Archive(release).write(MARKS);
    const part = title.replace(" without its database", "");
    if (part !== title) rmSync(archive.path(`${part}/machine`), { recursive: true });
    const bundle = archive.path(`built/${built}`);
    const { bundle: _, ...machine } = await loadBundle(bundle, { application: archive.directory });
    const replicas = await archive.start(machine, part, { bundle });
    const state = archive.expected<unknown[]>(part.endsWith(".backup") ? "backup" : part);
    await expectResult(replicas, "all", state);
    return { replicas, commands: replicas.at(-1)?.commands ?? {}, length: state.length };
  }

  it.each(["ledger", "ledger.backup"])("0.6.0: %s keeps what each of two bundles wrote", async (part) => {
    const { commands, length } = await open("0.6.0", "ledger-b", part);
    expect(await commands["note"]?.("new")).toBe(`${length + 1} by b`);
  });

  it.for(SHOPS)("0.6.0: %s has the migration from an included file", async (part, { skip }) => {
    skip(...WITHOUT_DRIVER);
    const { commands, length } = await open("0.6.0", "shop-2", part);
    expect(await commands["add"]?.("new")).toBe(length + 1);
  });

  it.for(["desk", "desk.backup", ...SHOPS])("0.7.0: %s keeps a faulty command turned off", async (part, { skip }) => {
    if (SHOPS.includes(part)) skip(...WITHOUT_DRIVER);
    const { commands, length } = await open("0.7.0", SHOPS.includes(part) ? "shop" : "desk-a", part);
    await expect(commands["lend"]?.("new")).rejects.toMatchObject({ code: "COMMAND_SKIPPED" });
    expect(await commands["lend"]?.("early", { key: "early" })).toBe(2);
    expect(await commands["note"]?.("new")).toBe(length + 1);
  });

  it.for(["logins", "logins without its database", "logins.backup"])(
    "1.4.0: %s keeps the rows of commands that threw, and undoes the next one",
    async (part, { skip }) => {
      skip(...WITHOUT_DRIVER);
      const { commands, length } = await open("1.4.0", "logins", part);
      await expect(commands["logIn"]?.("wrong again")).rejects.toThrow("wrong password");
      expect(await commands["logIn"]?.("new")).toBe(length + 1);
    },
  );

  it.each(["desk", "desk.backup"])("0.7.0: %s runs that command again with a corrected bundle", async (part) => {
    const { commands, length, replicas } = await open("0.7.0", "desk-b", part);
    await expectResult(replicas, "code", "b");
    expect(await commands["lend"]?.("faulty", { key: "faulty" })).toBe(length + 1);
  });
});

it.for(["kept", "deleted"])(
  "1.0.0: a list of migrations has its old result if the database is %s",
  async (is, test) => {
    test.skip(...WITHOUT_SQLITE);
    const archive = new Archive("1.0.0");
    if (is === "deleted") rmSync(archive.path("notes/machine"), { recursive: true });
    const replicas = await archive.start(notes, "notes");
    await expectResult(replicas, "all", archive.expected("notes"));
    expect(await replicas[0]?.commands["add"]?.()).toBe(2);
  },
);

describe("2.0.0", () => {
  interface Upgrade {
    readonly command: string;
    readonly options?: ReplicaOptions;
    /** Sends further commands, and checks their outcomes. `length` is that of the recorded state. */
    proceed(send: (input: string) => Promise<unknown> | undefined, length: number): Promise<void>;
  }

  /** Opens a part, proceeds at the newest cluster version, and restarts with the data of both releases. */
  async function upgrade(archive: Archive, machine: Machine, part: string, { command, options, proceed }: Upgrade) {
    const { keys, state } = archive.expected<{ keys: object; state: unknown[] }>(part);
    const directory = part.endsWith(".backup") ? "restored" : part;
    async function open(from: string, result: unknown): Promise<Replica[]> {
      const replicas = await archive.start(machine, from, {
        capacity: { electionTimeout: 300, electionJitter: 300, heartbeat: 50 },
        ...options,
      });
      for (const { commands } of replicas)
        for (const [key, outcome] of Object.entries(keys))
          expect(await outcomeOf(commands[command]?.(key, { key }))).toEqual(outcome);
      await expectResult(replicas, "all", result);
      return replicas;
    }
    const replicas = await open(part, state);
    expect(archive.snapshotExtensions(directory)).toEqual(["image"]);
    const isUpgraded = (replica: unknown) =>
      (replica as RunningReplica).operations["context"].interpreter.versions.clusterVersion === NEWEST_CLUSTER_VERSION;
    await expect.poll(() => replicas.every(isUpgraded), { timeout: 20_000 }).toBe(true);
    await proceed((input) => replicas[0]?.commands[command]?.(input), state.length);
    const later = await replicas[0]?.queries["all"]?.();
    await Promise.all(replicas.map((replica) => replica.stop()));
    await open(directory, later);
  }

  it.each(["shelf", "shelf.backup"])("%s keeps the items of commands that threw, and undoes the next", (part) =>
    upgrade(new Archive("2.0.0"), shelf, part, {
      command: "put",
      async proceed(put, length) {
        await expect(put("broken again")).rejects.toThrow("broken again fell");
        await expect(put("taken again")).rejects.toMatchObject({ code: "taken" });
        expect(await put("new")).toBe(length + 1);
      },
    }),
  );

  it("its bundle stays under its rules, and keeps the item of the next command that throws", async () => {
    const archive = new Archive("2.0.0");
    const bundle = archive.path("built/shelf");
    const { bundle: _, ...machine } = await loadBundle(bundle, { application: archive.directory });
    await upgrade(archive, machine, "bundled", {
      command: "put",
      options: { bundle },
      async proceed(put, length) {
        await expect(put("broken again")).rejects.toThrow("broken again fell");
        expect(await put("new")).toBe(length + 2);
      },
    });
  });

  it.for(["lottery", "lottery without its database", "lottery.backup"])(
    "%s keeps its random values and the rows of a command with a bad result, and undoes the next",
    async (title, { skip }) => {
      skip(...WITHOUT_SQLITE);
      const archive = new Archive("2.0.0");
      const part = title.replace(" without its database", "");
      if (part !== title) rmSync(archive.path(`${part}/machine`), { recursive: true });
      await upgrade(archive, lottery, part, {
        command: "draw",
        async proceed(draw, length) {
          await expect(draw("odd again")).rejects.toThrow("result is a function");
          expect(await draw("new")).toBe(length + 20);
        },
      });
    },
  );
});

it.each(["hall", "hall.backup"])("3.0.0: %s keeps its seats, and can be backed up with holes", async (part) => {
  const archive = new Archive("3.0.0");
  const seats = archive.expected<string[]>(part);
  const replicas = await archive.start(hall, part);
  await expectResult(replicas, "all", seats);
  await replicas[0]?.commands["book"]?.({ name: "kim", seat: 20 });
  // The snapshot waits for the cluster version to rise.
  await expect.poll(() => replicas[0]?.backup(archive.path("new.backup")), { timeout: 30_000 }).toBeDefined();
  await Promise.all(replicas.map((replica) => replica.stop()));
  rmSync(archive.path("restored"), { recursive: true, force: true });
  await expectResult(await archive.start(hall, "new.backup"), "all", [...seats, "20 kim"]);
});
