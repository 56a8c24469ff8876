/** Unpacks the data of a release, and starts replicas on it. archives/README.md describes the data. */

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished } from "vitest";
import type { Machine, Replica, ReplicaNotice, ReplicaOptions } from "../../../host/index.js";
import { MemoryNetwork, startReplica } from "../../../host/index.js";
import { Project } from "../../host/machine/bundle/project.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { makeProject } from "../../support/processes/example.js";
import { BETTER_SQLITE } from "../../support/sqlite.js";

export const IDS = [1, 2, 3];
/** Notices and events of a member that did not open its own data intact, although its peers may have helped it out. */
export const DAMAGE = /damage|corrupt|repair|torn|entries-lost|store-replaced|differ|state-needed|bundle-refused/;

const DOWNTIME_MS = 30 * 60_000;

export class Archive extends Project {
  constructor(release: string) {
    super(makeProject({ "better-sqlite3": BETTER_SQLITE }));
    const file = fileURLToPath(new URL(`archives/${release}.tar.gz`, import.meta.url));
    execFileSync("tar", ["xzf", file], { cwd: this.directory });
  }

  /** The responses that the release itself gave for a part of the data. */
  expected<T>(part: string): T {
    const parts: Record<string, T> = JSON.parse(readFileSync(this.path("expected.json"), "utf8"));
    return parts[part] ?? expect.unreachable(`expected.json lacks ${part}`);
  }

  /** The extensions of the snapshot files below a directory, each once. */
  snapshotExtensions(directory: string): string[] {
    const names = readdirSync(this.path(directory), { recursive: true, encoding: "utf8" });
    return [...new Set(names.flatMap((name) => /snapshot-\w+\.(snap|image)$/.exec(name)?.[1] ?? []))];
  }

  /** Sets the date to half an hour after the recording, because keys and sessions expire, and timers become due. */
  rewindDate(): void {
    const { now } = Date;
    const shift = Math.round(statSync(this.path("expected.json")).mtimeMs) + DOWNTIME_MS - now();
    Date.now = () => now() + shift;
    onTestFinished(() => {
      Date.now = now;
    });
  }

  /** Starts the members in a directory, or a replica from a backup. The test fails if one of them reports damage. */
  async start(machine: Machine, part: string, options: ReplicaOptions = {}): Promise<Replica[]> {
    ignorePauses();
    this.rewindDate();
    const problems: { message: string }[] = [];
    const starts = this.#membersOf(part).map(async (own) => {
      const onNotice = (notice: ReplicaNotice) => void (DAMAGE.test(notice.kind) && problems.push(notice));
      const replica = await startReplica(machine, { ...own, ...options, onNotice });
      replica.on("error", (error) => problems.push(error));
      onTestFinished(() => replica.stop());
      return replica;
    });
    const replicas = await Promise.all(starts);
    await until(() => problems.length > 0 || replicas.every(({ isReady }) => isReady));
    if (problems.length > 0) throw new Error(problems.map(({ message }) => message).join("\n"));
    onTestFinished(() => expect(problems).toEqual([]));
    return replicas;
  }

  #membersOf(part: string): ReplicaOptions[] {
    const path = this.path(part);
    if (part.endsWith(".backup")) return [{ data: this.path("restored"), restore: path }];
    if (existsSync(`${path}/replica.json`)) return [{ data: path }];
    const network = new MemoryNetwork();
    return IDS.map((id) => ({ id, network, members: { 1: "a", 2: "b", 3: "c" }, data: `${path}/${id}` }));
  }
}
