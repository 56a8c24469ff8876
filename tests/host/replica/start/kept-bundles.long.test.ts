/** A replica that is alone, with real bundles and a real directory. */

import { appendFileSync, cpSync, readdirSync, rmSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { type Machine, type Replica, type ReplicaOptions, startReplica } from "../../../../host/index.js";
import { listSource, Project } from "../../machine/bundle/project.js";

class Application extends Project {
  readonly notices: string[] = [];

  release(name: string, more?: string) {
    return this.write({ "src/machine.ts": listSource(`"${name}"`, more) }).build(`dist/${name}`);
  }

  start({ bundle, machine }: { machine: Machine; bundle?: string }, more: ReplicaOptions = {}): Promise<Replica> {
    const onNotice: ReplicaOptions["onNotice"] = ({ message }) => void this.notices.push(message);
    return startReplica(machine, { bundle, data: this.path("data"), onNotice, ...more });
  }

  /** Adds an item, and returns all. Without `isClean`, the next start replays the log. */
  async add(release: Parameters<Application["start"]>[0], more: ReplicaOptions = {}, isClean = false) {
    const replica = await this.start(release, more);
    await replica.commands["add"]?.();
    const all = await replica.queries["all"]?.();
    if (!isClean) await replica.node.stop();
    await replica.stop();
    return all;
  }
}

it("replays each command with its own bundle, never runs a damaged one, and deletes the others", async () => {
  const app = new Application();
  const [a, b, c] = [await app.release("a"), await app.release("b"), await app.release("c")];
  expect(await app.add({ machine: a.machine })).toBe("a");
  expect(await app.add(a)).toBe("a,a");
  expect(await app.add(b)).toBe("a,a,b");
  rmSync(b.bundle, { recursive: true });
  expect(await app.add(a)).toBe("a,a,b,a");
  await expect(app.start({ machine: a.machine })).rejects.toThrow('set the "bundle" option');

  const { stdout } = await app.run("inspect", "data", "--machine", "dist/c");
  expect(stdout).toContain("[ 'a', 'a', 'b', 'a' ]");

  appendFileSync(app.path(`data/bundles/${a.digest}/machine.cjs`), "throw new Error('it has run')");
  await expect(app.start(c)).rejects.toThrow(`bundle ${a.digest}, whose copy on this member is unusable`);
  expect(app.notices.join()).not.toContain("it has run");
  expect(await app.add(a, {}, true)).toBe("a,a,b,a,a");
  for (let starts = 0; starts < 3; starts++) await app.add(c, {}, true);
  expect(readdirSync(app.path("data/bundles"))).toEqual([c.digest]);
});

it("advises keeping a variable that the active bundle needs", async () => {
  const app = new Application();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("OLD_SECRET", "x");
  const check = 'if (!process.env.OLD_SECRET) throw new Error("OLD_SECRET is required");';
  const a = await app.write({ "src/machine.ts": check + listSource('"a"') }).build("dist/a");
  const b = await app.release("b");
  await app.add(a);
  vi.stubEnv("OLD_SECRET", "");
  await expect(app.start(b)).rejects.toThrow(/OLD_SECRET is required.*keep it for one more release: then start/);
  vi.stubEnv("OLD_SECRET", "x");
  expect(await app.add(b)).toBe("a,b");
});

it("refuses a bundle that is damaged, incomplete or stale, and writes nothing", async () => {
  const app = new Application();
  const [a, b] = [await app.release("a"), await app.release("b", "version: 2")];
  await expect(app.start({ ...a, bundle: "absent" })).rejects.toThrow(/absent.bundle.json is missing. Build it again/);
  await expect(app.start({ ...a, bundle: b.bundle })).rejects.toThrow("it has version 2, and not 1. Build it again");
  appendFileSync(`${b.bundle}/machine.cjs`, " ");
  await expect(app.start(b)).rejects.toThrow("machine.cjs is damaged");
  rmSync(`${a.bundle}/machine.cjs.map`);
  await expect(app.start(a)).rejects.toThrow("machine.cjs.map is missing");
  expect(readdirSync(app.path("data/bundles"))).toEqual([]);
});

it("shares its directory with development, and restores a backup with a later bundle", async () => {
  const app = new Application();
  const [a, b] = [
    await app.release("a"),
    await app.release("b", "version: 2, migrate: ({ items }) => ({ items: ['+', ...items] })"),
  ];
  expect(await app.add(a)).toBe("a");
  const replica = await app.start(a);
  await replica.backup(app.path("a.backup"));
  await replica.stop();
  const edited = { ...(await app.release("dev")), bundle: "absent" };
  expect(await app.add(edited, { development: true })).toBe("a,dev");
  expect(await app.add(b)).toMatch(/^\+,a,\w+,b$/);
  expect(await app.add(a)).toMatch(/,b,b$/);
  expect(app.notices.join()).toContain("is not activated, because it has version 1, and the state has version 2");

  expect(await app.add(b, { data: app.path("restored"), restore: app.path("a.backup") })).toBe("+,a,b");
  expect(await app.add({ machine: a.machine }, { data: app.path("plain"), restore: app.path("a.backup") })).toBe("a,a");
});

it("reports a damaged copy that nothing needs", async () => {
  const app = new Application();
  const [a, b] = [await app.release("a"), await app.release("b")];
  await app.add(a);
  cpSync(b.bundle, app.path(`data/bundles/${b.digest}`), { recursive: true });
  appendFileSync(app.path(`data/bundles/${b.digest}/machine.cjs`), " ");
  expect(await app.add(a)).toBe("a,a");
  expect(app.notices.filter((text) => text.includes("machine.cjs is damaged"))).toHaveLength(1);
});
