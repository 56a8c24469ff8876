/** The rules of host/member, as one table: each runs for every kind of member, unless it says why it does not apply. */

import { appendFileSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { WalStorage } from "../../../host/index.js";
import { MemoryCluster } from "../../support/memory-cluster.js";
import { eventually, runCli } from "../../support/processes/harness.js";
import { addressAt, boardMachine, KINDS, type Kind } from "./kinds.js";
import { Site } from "./site.js";

const ALL = Object.keys(KINDS) as Kind[];
/** The files that hold the cluster's identity. */
const RECORDS = /^(node|replica|identity)\.json/;
const ONE_BY_ONE = { groups: "recover refuses the shared log; the world of groups tests GroupHost.recover" };

beforeAll(() => boardMachine().then(() => undefined), 120_000);

function rule(title: string, exceptions: Partial<Record<Kind, string>>, check: (site: Site) => Promise<void>): void {
  describe(title, () => {
    for (const kind of ALL) {
      const reason = exceptions[kind];
      test.skipIf(reason)(reason === undefined ? kind : `${kind}: ${reason}`, () => {
        const site = new Site(kind);
        onTestFinished(() => site.close());
        return check(site);
      });
    }
  });
}

for (const hasRecord of [true, false]) {
  rule(`recover keeps the old members out, ${hasRecord ? "with" : "without"} a record`, ONE_BY_ONE, async (site) => {
    await site.found(1, 2, 3);
    await site.stop();
    for (const name of readdirSync(site.data(1)))
      if (!hasRecord && RECORDS.test(name)) rmSync(join(site.data(1), name));
    expect(await site.recover([1])).toMatchObject({ code: 0 });
    await site.start(1);
    await site.onLeader((leader) => leader.write(11));
    await site.launch(2, 3);
    await site.reported(1, /refused/);
    expect([await site.read(1), await site.read(2)]).toEqual([11, 10]);
  });
}

rule("recover lets the other members that it names start empty", ONE_BY_ONE, async (site) => {
  await site.found(1, 2, 3);
  await site.stop();
  for (const id of [2, 3]) rmSync(site.data(id), { recursive: true });
  expect(await site.recover([1, 2, 3])).toMatchObject({ code: 0 });
  await site.start(1);
  await site.launch(2, 3);
  expect([await site.read(2), await site.read(3)]).toEqual([10, 10]);
});

rule(
  "recover refuses another member's directory, and a new name takes effect or is refused",
  ONE_BY_ONE,
  async (site) => {
    await site.found(1);
    await site.stop();
    const [before, ports] = [site.files(1), { ...site.ports }];
    await site.place(2);
    expect((await site.recover([2])).stderr).toContain("lacks node 1");
    expect((await site.recover([2], "--id", "2")).stderr).toContain("data of node 1, not of node 2");
    expect(site.files(1)).toEqual(before);
    const { stderr } = await site.recover([1], "--cluster", "0x9");
    if (site.kind === "replica")
      return expect([stderr, site.files(1)]).toEqual([expect.stringContaining("cannot be renamed"), before]);
    await expect(site.start(1, { ports })).rejects.toThrow("cluster");
    await site.start(1, { ports, more: { cluster: site.kind === "server" ? "0x9" : 9n } });
    expect(await site.read(1)).toBe(10);
  },
);

rule("a member that returns empty stays out", {}, async (site) => {
  await site.found(1, 2, 3);
  await site.stop(3);
  await site.onLeader((leader) => leader.write(11));
  await site.stop();
  renameSync(site.data(2), site.data(9));
  await site.launch(3, 2);
  await site.reported(2, /its data is gone/);
  await site.stop(2);
  rmSync(site.data(2), { recursive: true });
  renameSync(site.data(9), site.data(2));
  await site.start(2);
  expect(await site.read(3)).toBe(11);
});

rule(
  "after a snapshot, the list may name a member that has yet to join",
  { groups: "a group follows the rule of a plain node (node/owner.test.ts)" },
  async (site) => {
    await site.found(1);
    await site.running.get(1)?.snapshot();
    await site.stop();
    await site.place(2);
    await site.start(1);
    expect(await site.read(1)).toBe(10);
  },
);

rule(
  "a new cluster waits for all listed members",
  { "board member": "a silent peer is taken for a board, which keeps no roster" },
  async (site) => {
    await site.place(1, 2, 3);
    await site.launch(1, 2);
    await site.reported(1, /^members-missing$/);
    expect(site.leaders).toEqual([]);
    await site.start(3);
    await site.onLeader((leader) => leader.write(10));
  },
);

rule("every other kind and a plain node refuse its directory, and write nothing", {}, async (site) => {
  await site.found(1);
  await site.stop();
  const before = site.files(1);
  for (const kind of ALL.filter((other) => other !== site.kind))
    await expect(site.start(1, { kind })).rejects.toThrow("holds the data of a");
  const storage = new WalStorage({ directory: site.data(1) });
  await expect(new MemoryCluster(1).start(1, { storage })).rejects.toThrow(/holds the data of a|the log is that of/);
  expect(site.files(1)).toEqual(before);
});

rule("a misspelt option is refused", {}, async (site) => {
  await site.place(1);
  await expect(site.start(1, { more: { dataDir: "elsewhere" } })).rejects.toThrow("dataDir");
});

rule("a torn tail is reported", {}, async (site) => {
  await site.found(1);
  await site.stop();
  const segment = readdirSync(site.data(1)).findLast((name) => /^wal-\d+\.log$/.test(name)) ?? "";
  appendFileSync(join(site.data(1), segment), "half a record");
  await site.start(1);
  await site.reported(1, /^torn-tail$/);
  expect(await site.read(1)).toBe(10);
});

rule(
  "a stopping leader hands over to a connected member",
  { "board member": "datagrams have no connections" },
  async (site) => {
    site.electionTimeout = 500;
    await site.found(1, 2, 3, 4, 5);
    const leader = await eventually("a leader", () => site.leaders[0]);
    // The core would choose the first of the others.
    await site.stop(leader === 1 ? 2 : 1);
    await site.elections(0.1);
    await site.stop(leader);
    expect(site.leaders).toHaveLength(1);
  },
);

rule(
  "a removed member is told, and its calls fail",
  { groups: "the program that removes a member calls remove on its host; polling would wake idle groups" },
  async (site) => {
    await site.found(1, 2, 3);
    await site.stop(3);
    await site.onLeader((leader) => leader.remove(3));
    const removed = await site.start(3);
    await site.reported(3, /^removed$/);
    await expect(removed.write(11)).rejects.toThrow("removed");
    await expect(removed.read()).rejects.toThrow("removed");
  },
);

for (const hasSnapshot of [false, true]) {
  const condition = `${hasSnapshot ? "with" : "without"} a snapshot`;
  const found = async (site: Site, ...ids: number[]) => {
    await site.found(...ids);
    if (hasSnapshot) for (const member of site.running.values()) await member.snapshot();
  };

  rule(
    `all members move, and then one, ${condition}`,
    { groups: "groups share a connection, and a host has no list of addresses: updateMember moves a member" },
    async (site) => {
      await found(site, 1, 2, 3);
      for (const moving of [[1, 2, 3], [3]]) {
        await site.stop(...moving);
        await site.place(...moving);
        await site.launch(...moving);
        await site.onLeader(async (leader) => {
          const stored = await leader.addresses();
          for (const port of Object.values(site.ports)) expect(stored).toContain(addressAt(port));
        });
        expect(await site.read(3)).toBe(10);
      }
    },
  );

  rule(
    `a list that grows from one to three makes no second cluster, ${condition}`,
    { groups: "without a roster, only the member with the data refuses (groups/group-host.test.ts)" },
    async (site) => {
      await found(site, 1);
      await site.stop();
      const ports = { ...site.ports };
      await site.place(2, 3);
      site.electionTimeout = 300;
      await site.start(2);
      await expect(site.start(1)).rejects.toThrow("with join");
      await site.reported(2, /^cluster-exists$/);
      // Member 3 has met no data, and asks member 2 for its vote.
      await site.start(3);
      await site.elections(2);
      expect(site.leaders).toEqual([]);
      await site.stop(3);
      await site.start(1, { ports });
      await site.start(3);
      await site.reported(3, /^cluster-exists$/);
      expect(await site.read(1)).toBe(10);
      await site.stop();
      site.electionTimeout = 100;
      await site.launch(2, 3);
      await site.elections(3);
      expect(site.leaders).toEqual([]);
    },
  );
}

rule(
  "a founder that returns empty, with a list of itself alone, stays out",
  { "board member": "its hellos decide who is heard" },
  async (site) => {
    await site.found(1, 2, 3);
    await site.stop(1);
    rmSync(site.data(1), { recursive: true });
    for (const id of [2, 3]) delete site.ports[id];
    site.electionTimeout = 3000;
    await site.launch(1);
    await site.reported(1, /its data is gone/);
  },
);

test("a server with data refuses a list in which a witness has changed", async () => {
  const site = new Site("server");
  onTestFinished(() => site.close());
  await site.found(1, 2);
  await site.stop();
  const entryOf = (id: number) => ({ raft: addressAt(site.ports[id]), http: addressAt((site.ports[id] ?? 0) + 1) });
  const members = { 1: entryOf(1), 2: { ...entryOf(2), witness: true } };
  await expect(site.start(1, { more: { members } })).rejects.toThrow("members[2].witness was false");
});

test("recover refuses the directory of a host of groups, and writes nothing", async () => {
  const site = new Site("groups");
  onTestFinished(() => site.close());
  await site.found(1);
  await site.stop();
  const before = site.files(1);
  expect((await site.recover([1])).stderr).toContain("GroupHost.recover");
  expect(site.files(1)).toEqual(before);
});

test("a server is added again under a removed id, and is then protected like any other", async () => {
  const site = new Site("server");
  onTestFinished(() => site.close());
  await site.found(1, 2, 3);
  const { 1: first = 0, 3: own = 0 } = site.ports;
  const restartEmpty = async () => {
    await site.stop(3);
    rmSync(site.data(3), { recursive: true });
    await site.start(3, { ports: { 3: own }, more: { join: [addressAt(first + 1)] } });
  };
  await site.stop(3);
  await site.onLeader((leader) => leader.remove(3));
  await restartEmpty();
  const added = await runCli(["add", `3=${addressAt(own)},http=${addressAt(own + 1)}`, "--node", addressAt(first + 1)]);
  expect([added, await site.read(3)]).toMatchObject([{ code: 0 }, 10]);
  const refused = restartEmpty().then(() => site.reported(3, /its data is gone/), String);
  expect(await refused).toContain("its data is gone");
});
