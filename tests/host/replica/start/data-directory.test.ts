/** A replica's data directory, while the process and its surroundings change. */

import { mkdirSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { startReplica } from "../../../../host/index.js";
import { NodeFileSystem } from "../../../../host/storage/fs/node-file-system.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { shop } from "../faulty-code/shop.js";
import { journal, ledgers } from "../machines.js";

it("a relative path outlasts a change of the working directory", async () => {
  const [before, home, other] = [process.cwd(), temporaryDirectory(), temporaryDirectory()];
  onTestFinished(() => process.chdir(before));
  process.chdir(home);
  const replica = await startReplica(journal, { data: "data" });
  const fileSystem = new NodeFileSystem();
  await fileSystem.makeFolder("data");
  process.chdir(other);
  expect(await replica.commands.add("a")).toBe(1);
  await replica.stop();
  expect([fileSystem.list("."), readdirSync(other)]).toEqual([["data"], []]);
});

it.skipIf(process.platform === "win32")("a relative path follows a symbolic link before it goes up", () => {
  const [before, home] = [process.cwd(), temporaryDirectory()];
  onTestFinished(() => process.chdir(before));
  process.chdir(home);
  mkdirSync("releases/1", { recursive: true });
  symlinkSync("releases/1", "current");
  expect(new NodeFileSystem().list("current/..")).toEqual(["1"]);
});

it("inherited options count beside a data directory", async () => {
  const replica = await startReplica(journal, Object.create({ id: 7, data: temporaryDirectory() }));
  onTestFinished(() => replica.stop());
  expect(replica.id).toBe(7);
});

it("only a new directory needs a parent that can be read", async () => {
  const fileSystem = new NodeFileSystem();
  fileSystem.syncFolder = () => Promise.reject(Object.assign(new Error("permission denied"), { code: "EACCES" }));
  const existing = temporaryDirectory();
  await fileSystem.makeFolder(existing);
  await expect(fileSystem.makeFolder(join(existing, "new"))).rejects.toThrow("permission denied");
});

it("a process that has lost the directory during a pause leaves its durable store alone", async () => {
  const [data, files] = [temporaryDirectory(), ledgers()];
  let resume: (() => void) | undefined;
  const hang = () =>
    new Promise<void>((resolve) => {
      resume = resolve;
    });
  const replica = await startReplica(shop(files, undefined, { queries: { hang } }), { data });
  onTestFinished(() => replica.stop());
  const failure = new Promise<Error>((resolve) => replica.on("error", resolve));
  await replica.commands.add("before");
  void replica.queries.hang().catch(() => undefined);
  await vi.waitUntil(() => resume, 20_000);
  const { lastIndex } = replica.node.status;
  void replica.commands.add("queued").catch(() => undefined);
  await vi.waitUntil(() => replica.node.status.applied > lastIndex, 20_000);
  for (const name of readdirSync(data)) if (name.startsWith("lock.")) rmSync(join(data, name));
  const now = performance.now.bind(performance);
  const later = vi.spyOn(performance, "now").mockImplementation(() => now() + 6000);
  onTestFinished(() => later.mockRestore());
  resume?.();
  expect((await failure).message).toContain("may no longer be the only user of the directory");
  expect(files(1).lines).toEqual(["before"]);
});
