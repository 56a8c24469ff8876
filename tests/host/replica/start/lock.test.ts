/** A replica that starts while its predecessor still has the data directory. */

import { symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { MemoryNetwork, startReplica } from "../../../../host/index.js";
import { lockFile, writeLock } from "../../../../host/storage/fs/lock/lock-file.js";
import { identify } from "../../../../host/storage/fs/lock/process.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

it("waits for the directory only with lockTimeout", async () => {
  const data = temporaryDirectory();
  const old = await startReplica(journal, { data });
  onTestFinished(() => old.stop());
  const waiting = startReplica(journal, { data, lockTimeout: 600_000 });
  await expect(startReplica(journal, { data, lockTimeout: 1 })).rejects.toThrow("within the lockTimeout of 1 ms");
  const signal = AbortSignal.abort(new Error("no longer wanted"));
  await expect(startReplica(journal, { data, lockTimeout: 600_000, signal })).rejects.toThrow("no longer wanted");
  await expect(startReplica(journal, { data, lockTimeout: -1 })).rejects.toThrow("lockTimeout");
  await old.commands.add("a");
  await old.stop();
  const next = await waiting;
  onTestFinished(() => next.stop());
  expect(await next.commands.add("b")).toBe(2);
});

it("the wait for another container has a notice, and ends on the signal", async () => {
  const data = temporaryDirectory();
  const owner = { ...identify(process.pid), bootId: "00000000-0000-4000-8000-000000000000", host: "old-container" };
  writeLock(lockFile(data, owner), owner);
  const controller = new AbortController();
  const onNotice = vi.fn(() => controller.abort(new Error("no longer wanted")));
  await expect(startReplica(journal, { data, onNotice, signal: controller.signal })).rejects.toThrow(
    "no longer wanted",
  );
  expect(onNotice.mock.calls).toEqual([[{ kind: "lock-waits", message: expect.stringContaining("(old-container)") }]]);
});

it("the signal ends no start that waits for nothing, and hides no error", async () => {
  const options = { data: temporaryDirectory(), signal: AbortSignal.abort() };
  const replica = await startReplica(journal, options);
  expect(await replica.commands.add("a").finally(() => replica.stop())).toBe(1);
  await expect(startReplica(journal, { ...options, id: 2 })).rejects.toThrow(/(member|node) 1/);
});

it("the error tells a reloaded module from another process", async () => {
  const data = temporaryDirectory();
  const old = await startReplica(journal, { data });
  const message = await startReplica(journal, { data }).catch(String);
  await old.stop();
  expect(message).toMatch(/in use by this process.*loaded your module again, give the option development/);
  expect(message).not.toMatch(/remove|lockTimeout/);
  // Elsewhere, only a heartbeat shows that a process is the owner.
  if (process.platform !== "linux") return;
  const parent = identify(process.ppid);
  writeLock(lockFile(data, parent), parent);
  await expect(startReplica(journal, { data, development: true })).rejects.toThrow("give the option lockTimeout");
});

it("development stops the earlier replica, whichever copy of the library and whichever path it used", async () => {
  const [root, link] = [temporaryDirectory(), join(temporaryDirectory(), "link")];
  symlinkSync(root, link, "junction");
  const old = await startReplica(journal, { data: join(link, "data") });
  vi.resetModules();
  const copy = await import("../../../../host/replica/start/start-replica.js");
  const reload = (more = {}) =>
    copy.startReplica(journal, { data: relative(".", join(root, "data")), development: true, ...more });
  await expect(reload({ development: "yes" })).rejects.toThrow("give true or false");
  await old.commands.add("a");
  const [second, failed, last] = await Promise.all([reload(), reload({ id: 2 }).catch(String), reload()]);
  onTestFinished(() => last.stop());
  await Promise.all([old.stopped, second.stopped]);
  expect(failed).toContain("belongs to member 1");
  expect(await last.commands.add("b")).toBe(2);
});

it("development is refused with other members, and leaves a member running", async () => {
  const [data, network, members] = [temporaryDirectory(), new MemoryNetwork(), { 1: "a", 2: "b" }];
  const member = await startReplica(journal, { id: 1, data, members, network });
  onTestFinished(() => member.stop());
  for (const options of [{ members }, { join: { id: 2, address: "b" } }, { data }])
    await expect(startReplica(journal, { id: 1, network, development: true, ...options })).rejects.toThrow("is alone");
  expect(member.node.status.running).toBe(true);
});
