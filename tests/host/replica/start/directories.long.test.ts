/** Each kind of data directory with each way to start a replica. The start works, or says what to do. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { MemoryNetwork, type ReplicaOptions, StoppedNode, startReplica } from "../../../../host/index.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { journal } from "../machines.js";

const MEMBERS = { 1: "one", 2: "two", 3: "three" };
const JOIN = { address: "three", join: { id: 1, address: "one" } };
const OPTIONS = ["none", "members", "join", "replaces", "restore"] as const;
const WARNINGS = ["members-ignored", "restore-ignored"];

const IN_CLUSTER = /^\[cluster] with 1,2,3$/;
const GROW = /^refused: DATA holds a cluster of its own\. To add members to it, start it with address: "three"/;
const USE_EMPTY = /^refused: DATA holds a cluster of its own\. To join one, use an empty directory\. To keep/;
const GIVE_MEMBERS = /^refused: DATA belongs to a cluster of members 1, 2, 3\. Give exactly those as members/;
const GIVE_JOIN = /^refused: member 3 has peers, but its settings name none.*join: "one"/;
const CUT_OFF = /^\[cut off] with 1,2,3: DATA belongs to a cluster .* give members or join as before$/;
const NOT_REPLACED = /^\[cluster] with 1,2,3: .* To replace member 2, use a new id and an empty directory$/;
const NOT_RESTORED = /^\[(alone|cluster)] with [\d,]+: .* restore does nothing\. To go back to that backup/;
const LAST = /^\[cluster] with 3: DATA holds a cluster of its own, so join does nothing/;
const NOT_JOINED = /^\[alone] with 3: .+ holds a cluster of its own, so join does nothing.* an empty directory$/;

/** By the past of member 3, the outcome for each of the options. A pair has those without and with a snapshot. */
const TABLE: Record<string, (RegExp | [RegExp, RegExp])[]> = {
  empty: [/^\[] with 3$/, /^\[] with 1,2,3$/, IN_CLUSTER, /^\[cluster] with 1,3$/, /^\[backup] with 3$/],
  "ran alone": [/^\[alone] with 3$/, GROW, USE_EMPTY, USE_EMPTY, NOT_RESTORED],
  "first member": [
    [GIVE_MEMBERS, CUT_OFF],
    IN_CLUSTER,
    [GIVE_MEMBERS, IN_CLUSTER],
    [GIVE_MEMBERS, NOT_REPLACED],
    NOT_RESTORED,
  ],
  joined: [CUT_OFF, IN_CLUSTER, IN_CLUSTER, NOT_REPLACED, GIVE_JOIN],
  "last member": [/^\[cluster] with 3$/, GROW, LAST, LAST, NOT_RESTORED],
};

async function start(options: ReplicaOptions) {
  const replica = await startReplica(journal, {
    capacity: { electionTimeout: 200, heartbeat: 20 },
    onNotice() {},
    ...options,
  });
  onTestFinished(() => replica.stop());
  return replica;
}

/** Starts members 1 and 2, and gives member 3 its past. Returns its directory. */
async function prepare(past: string, network: MemoryNetwork, isListed: boolean, hasSnapshot: boolean) {
  const members = isListed ? MEMBERS : { 1: "one", 2: "two" };
  const peers = await Promise.all([start({ id: 1, members, network }), start({ id: 2, members, network })]);
  // A listed cluster begins only with member 3.
  if (!isListed) await peers[0].commands.add("cluster");
  const data = temporaryDirectory();
  if (past === "empty") return data;
  const options = past === "ran alone" ? {} : { network, ...(isListed ? { members } : JOIN) };
  const replica = await start({ id: 3, data, ...options });
  if (past === "first member") await peers[0].commands.add("cluster");
  await (past === "ran alone" ? replica.commands.add("alone") : replica.queries.lines());
  if (past === "last member") for (const peer of peers) await peer.leave();
  if (hasSnapshot) await replica.node.snapshot();
  else replica.node.snapshot = () => Promise.reject(new Error("no snapshot at the stop"));
  await replica.stop();
  return data;
}

/** Starts member 3. Returns the error, or else its lines, its members and its warnings. */
async function outcomeOf(options: ReplicaOptions): Promise<string> {
  const warnings: string[] = [];
  try {
    const replica = await start({
      ...options,
      id: 3,
      onNotice: ({ kind, message }) => WARNINGS.includes(kind) && warnings.push(message),
    });
    const isCutOff = options.network === undefined && replica.members.length > 1;
    const lines = isCutOff ? ["cut off"] : await replica.queries.lines();
    return [`[${lines}] with ${replica.members.map(({ id }) => id)}`, ...warnings].join(": ");
  } catch (error) {
    return `refused: ${(error as Error).message}`;
  }
}

describe.each(Object.entries(TABLE))("the directory: %s", (past, row) => {
  const snapshots = past === "empty" ? [false] : [false, true];
  const cells = snapshots.flatMap((hasSnapshot) =>
    OPTIONS.map((option, at) => [option, hasSnapshot, row[at]] as const),
  );
  it.each(cells)("the option: %s; with a snapshot: %s", async (option, hasSnapshot, expected) => {
    const network = new MemoryNetwork();
    const isListed = past === "first member" || (option === "members" && ["empty", "ran alone"].includes(past));
    const data = await prepare(past, network, isListed, hasSnapshot);
    expect(readdirSync(data).some((name) => name.startsWith("snap"))).toBe(hasSnapshot);
    const restore = join(temporaryDirectory(), "backup");
    const source = await start({});
    await source.commands.add("backup");
    await source.backup(restore);
    const options = {
      none: {},
      members: { network, members: MEMBERS },
      join: { network, ...JOIN },
      replaces: { network, ...JOIN, replaces: 2 },
      restore: { network, restore, ...(isListed ? { members: MEMBERS } : { address: "three" }) },
    };
    const outcome = (await outcomeOf({ data, ...options[option] })).replaceAll(data, "DATA");
    expect(outcome).toMatch([expected].flat().at(hasSnapshot ? -1 : 0) as RegExp);
  });
});

it("a lone replica grows as its refusal says, and still starts with join when the others have left", async () => {
  const network = new MemoryNetwork();
  const data = temporaryDirectory();
  const alone = await start({ id: 3, data });
  await alone.commands.add("alone");
  await alone.stop();
  await expect(start({ id: 3, data, network, members: MEMBERS })).rejects.toThrow('join: "three"');
  const first = await start({ id: 3, data, network, address: "three" });
  const second = await start({ id: 1, network, address: "one", join: { id: 3, address: "three" } });
  expect(await second.queries.lines()).toEqual(["alone"]);
  await second.leave();
  await first.stop();
  expect(await outcomeOf({ data, network, ...JOIN })).toMatch(NOT_JOINED);
});

it("the last member still starts with join after a recovery", async () => {
  const network = new MemoryNetwork();
  const data = await prepare("last member", network, false, true);
  const node = new StoppedNode({ id: 3, directory: data });
  await node.read();
  await node.write([{ id: 3, address: "three" }]);
  node.release();
  expect((await outcomeOf({ data, network, ...JOIN })).replaceAll(data, "DATA")).toMatch(LAST);
});
