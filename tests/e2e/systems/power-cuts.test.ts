/** Power cuts of a real ext4 file system, under all three members of a cluster at once. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { NEWEST_DIRECTORY, RUNTIMES } from "../../../host/tools/testing/runtimes.mjs";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { ALL, ListCluster } from "./list-cluster.js";

const CUTS = 20;

/** An image file, mounted at `data` in a mount namespace of its own, which ends with this process at the latest. */
class Disk {
  /** Runs the command that follows it in the namespace, and in the disk's directory. */
  readonly enter: readonly string[];

  private constructor(holder: number | undefined) {
    this.enter = ["nsenter", `--target=${holder}`, "--mount", "--wd"];
  }

  static async create(directory: string): Promise<Disk> {
    const holder = spawn("unshare", ["--mount", "--propagation=private", "cat"], { cwd: directory });
    onTestFinished(() => void holder.kill());
    // The echo shows that the namespace exists.
    holder.stdin.write("\n");
    await Promise.race([
      once(holder.stdout, "data"),
      once(holder.stderr, "data").then(([text]) => expect.unreachable(`${text}`)),
    ]);
    const disk = new Disk(holder.pid);
    disk.run("truncate --size 1G image && mkfs.ext4 -q image && mkdir data && mount -o loop image data");
    return disk;
  }

  run(line: string): string {
    const [program = "", ...args] = this.enter;
    return execFileSync(program, [...args, "sh", "-c", line], { encoding: "utf8" });
  }

  /** Drops everything that was not synced. Without the check, a failed mount would stop the computer's own disk. */
  cutPower(): void {
    this.run("mountpoint --quiet data && xfs_io -x -c shutdown data");
  }

  restorePower(): void {
    this.run("umount data && mount -o loop image data");
  }
}

test("a power cut keeps synced data, and loses the rest", async () => {
  const disk = await Disk.create(temporaryDirectory());
  disk.run("echo synced > data/file && sync data/file data && echo unsynced >> data/file");
  disk.cutPower();
  disk.restorePower();
  expect(disk.run("cat data/file")).toBe("synced\n");
});

test(`three members with SQLite keep every acknowledged command over ${CUTS} power cuts`, async () => {
  const cluster = await ListCluster.plan({ "better-sqlite3": join(NEWEST_DIRECTORY, "node_modules/better-sqlite3") });
  const disk = await Disk.create(cluster.project);
  const node = [...disk.enter, RUNTIMES["Node 26"]];
  const startAll = () => Promise.all(ALL.map((id) => cluster.start(id, { node }, "better-sqlite3")));
  await startAll();
  for (let cut = 0; cut < CUTS; cut++) {
    const stop = new AbortController();
    const writers = Promise.allSettled(
      [...ALL, ...ALL].map((id) => cluster.write(id, Number.POSITIVE_INFINITY, 1, stop.signal)),
    );
    const goal = cluster.acknowledged.length + 10 + 7 * cut;
    await eventually("acknowledged commands", () => cluster.acknowledged.length >= goal || undefined);
    // Members that still ran would see the disk's errors, which a computer without power does not.
    for (const id of ALL) cluster.process(id).kill("SIGSTOP");
    disk.cutPower();
    await Promise.all(ALL.map((id) => cluster.end(id, "SIGKILL")));
    stop.abort();
    await writers;
    disk.restorePower();
    await startAll();
    await cluster.expectNothingLost();
  }
});
