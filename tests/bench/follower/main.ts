/**
 * `npm run bench -- --follower`: a follower has missed writes to a large store, and catches up: first by the log, then by a snapshot.
 * It has its own old state then, and the leader's files are not in the page cache. The third member is a witness. In the end, the leader
 * deletes nearly all keys, and the follower gets a small snapshot: both give back their memory.
 */

import { type ChildProcess, fork, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { serverOptions } from "../../../host/cli/process/engine-options.js";
import { findAddresses, HOST, KEPT_ENTRIES, MIB, MS_PER_S, type NodeAddresses, print } from "../store/store-node.js";
import type { Order } from "./follower-node.js";

/** The part of the keys that is written again while the follower is away. */
const MISSED = 0.15;

const { values } = parseArgs({ options: { keys: { type: "string", default: "1000000" } } });
const keys = Number(values.keys);

class Member {
  #process: ChildProcess | undefined;

  constructor(
    readonly place: NodeAddresses,
    private readonly members: readonly NodeAddresses[],
  ) {}

  async start(): Promise<void> {
    this.#process = fork(new URL("./follower-node.js", import.meta.url), { execArgv: serverOptions() });
    await this.#respond();
    await this.order({ kind: "start", own: this.place, members: this.members });
  }

  order(order: Order): Promise<string> {
    this.#process?.send(order);
    return this.#respond();
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.kill("SIGKILL") === true) await once(child, "exit");
  }

  async snapshot(): Promise<void> {
    const response = await fetch(`http://${HOST}:${this.place.http}/v1/snapshot`, { method: "POST" });
    if (!response.ok) throw new Error(`node ${this.place.id} took no snapshot: ${await response.text()}`);
  }

  /**
   * Takes its files out of the page cache. That needs GNU's dd.
   * @returns whether it has worked
   */
  evict(): boolean {
    const { directory } = this.place;
    const evict = (name: string) => spawnSync("dd", [`if=${join(directory, name)}`, "iflag=nocache", "count=0"]).status;
    return readdirSync(directory).every((name) => evict(name) === 0);
  }

  #respond(): Promise<string> {
    return new Promise((resolve, reject) => {
      const ended = () => reject(new Error(`node ${this.place.id} has ended: see its messages above`));
      this.#process?.once("exit", ended).once("message", (response) => {
        this.#process?.off("exit", ended);
        resolve(String(response));
      });
    });
  }
}

/** The follower starts, and is watched together with the leader until it has all keys. */
async function catchUp(what: string, leader: Member, follower: Member): Promise<void> {
  const isCold = leader.evict();
  await leader.order({ kind: "watch" });
  await follower.start();
  await follower.order({ kind: "watch" });
  const begun = performance.now();
  const count = Number(await follower.order({ kind: "catch up" }));
  const seconds = ((performance.now() - begun) / MS_PER_S).toFixed(1);
  if (count !== keys) throw new Error(`the follower has ${count} of ${keys} keys`);
  print(what, `${seconds} s after its start${isCold ? "" : "; the leader's files may be in the page cache"}`);
  print("  the follower", await follower.order({ kind: "report" }));
  print("  the leader", await leader.order({ kind: "report" }));
}

/** A member is watched during some work, and until its memory has gone back to the system. */
async function shrink(what: string, member: Member, work: Order): Promise<void> {
  await member.order({ kind: "watch" });
  await member.order(work);
  const done = performance.now();
  await member.order({ kind: "shrink" });
  print(what, `the memory is back ${((performance.now() - done) / MS_PER_S).toFixed(1)} s later`);
  print("", await member.order({ kind: "report" }));
}

async function measure(leader: Member, follower: Member, witness: Member): Promise<void> {
  await Promise.all([leader, follower, witness].map((member) => member.start()));
  await leader.order({ kind: "catch up" });
  await leader.order({ kind: "fill", keys });
  await follower.order({ kind: "catch up" });
  await Promise.all([leader.snapshot(), follower.snapshot()]);
  const status = await fetch(`http://${HOST}:${leader.place.http}/v3/maintenance/status`, {
    method: "POST",
    body: "{}",
  });
  const { dbSize } = (await status.json()) as { readonly dbSize: string };
  print(`${keys} keys`, `${Math.round(Number(dbSize) / MIB)} MiB`);
  for (const way of ["the log", "a snapshot"]) {
    await follower.kill();
    await leader.order({ kind: "fill", keys: keys * MISSED });
    if (way === "a snapshot") await leader.snapshot();
    await catchUp(`caught up by ${way}`, leader, follower);
  }
  await follower.kill();
  await shrink("the leader deletes and compacts", leader, { kind: "empty" });
  // More entries than the leader keeps after a snapshot.
  await leader.order({ kind: "repeat", times: KEPT_ENTRIES + 1 });
  await leader.snapshot();
  await follower.start();
  await shrink("the follower gets that snapshot", follower, { kind: "catch up" });
}

const directory = mkdtempSync(join(tmpdir(), "metalraft-follower-"));
const places = (await findAddresses(directory, 3)).map((place, i) => ({
  ...place,
  priority: i === 0 ? 1 : 0,
  witness: i === 2,
}));
const members = places.map((place) => new Member(place, places));
try {
  await measure(...(members as [Member, Member, Member]));
} finally {
  await Promise.all(members.map((member) => member.kill()));
  rmSync(directory, { recursive: true, force: true });
}
