/** Replicas with real sockets and directories. */

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { defineMachine, type Machine, MemoryNetwork, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { Names } from "../../../host/transport/names.js";
import { journal } from "../../host/replica/machines.js";
import { TestAuthority } from "../../host/transport/certificates.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { longTest } from "../../support/extent.js";
import { freePorts } from "../../support/processes/ports.js";

const capacity = { electionTimeout: 400, electionJitter: 200, heartbeat: 50 };
const stranger = defineMachine({ name: "stranger", initial: () => ({}), commands: {} });

async function site() {
  ignorePauses();
  const directory = mkdtempSync(join(tmpdir(), "metalraft-replicas-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const [one, two, three] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [string, string, string];
  const data = (id: number) => join(directory, String(id));
  const start = async (id: number, options: ReplicaOptions, machine: Machine = journal as Machine) => {
    const replica = await startReplica(machine as typeof journal, { id, data: data(id), capacity, ...options });
    onTestFinished(() => replica.stop());
    return replica;
  };
  return { start, data, members: { 1: one, 2: two, 3: three } };
}

describe("replicas over TCP", () => {
  it("need no options to be alone", async () => {
    const replica = await startReplica(journal);
    expect([replica.id, replica.isLeader, await replica.commands.add("a")]).toEqual([1, true, 1]);
    await replica[Symbol.asyncDispose]();
    expect(replica.node.status.running).toBe(false);
  });

  longTest("grow from one member under TLS, keep a chosen address, and shrink", async () => {
    const { members, start } = await site();
    const authority = new TestAuthority();
    const tls = authority.directory;
    const first = await start(1, { address: members[1], tls });
    await first.commands.add("a");
    await expect(start(5, { join: members[1] })).rejects.toThrow("give all members the same secret or tls");
    const second = await start(2, { join: members[1], address: members[2], tls: authority.files(2) });
    const ninth = await start(9, { join: members[2], tls });
    expect(await ninth.commands.add("b")).toBe(2);
    await ninth.stop();
    await first.commands.add("c");
    const again = await start(9, { join: members[3], tls });
    expect([again.address, await again.queries.lines()]).toEqual([ninth.address, ["a", "b", "c"]]);
    await first.leave();
    expect(await second.commands.add("d")).toBe(4);
    expect(second.members.map(({ id }) => id)).toEqual([2, 9]);
    await expect(start(1, { address: members[1], tls })).rejects.toThrow("has left its cluster");
  });

  it("refuse a member that lost its directory, and mend a damaged record and a lost log", async () => {
    const { data, members, start } = await site();
    const replicas = [await start(1, { members }), await start(2, { members }), await start(3, { members })];
    for (const replica of replicas) await replica.commands.add("a");
    await replicas[2]?.stop();
    writeFileSync(join(data(3), "replica.json"), "{");
    const onNotice = vi.fn();
    const mended = await start(3, { members, onNotice });
    expect(await mended.commands.add("b")).toBe(4);
    expect(onNotice).toHaveBeenCalledWith(expect.objectContaining({ kind: "record-damaged" }));
    await mended.stop();
    for (const name of readdirSync(data(3))) if (name !== "replica.json") rmSync(join(data(3), name));
    const repaired = await start(3, { members });
    expect(await repaired.commands.add("c")).toBe(5);
    await repaired.stop();
    rmSync(data(3), { recursive: true });
    await expect(start(3, { members })).rejects.toMatchObject({ name: "LostDataError" });
  });

  it("of different machines refuse each other, and each other's directories", async () => {
    const { data, members, start } = await site();
    const notices: string[] = [];
    const onNotice = ({ message }: { message: string }) => void notices.push(message);
    const first = await start(1, { members, onNotice });
    await start(2, { members, onNotice }, stranger as Machine);
    await until(() => notices.some((message) => message.includes('Its machine is not "journal"')));
    await expect(start(4, { join: members[1] }, stranger as Machine)).rejects.toThrow(
      'another machine than "stranger"',
    );
    await expect(start(1, { members })).rejects.toThrow(/in use|locked|already/);
    await first.stop();
    await expect(start(1, { members }, stranger as Machine)).rejects.toThrow(
      'belongs to member 1 of machine "journal"',
    );
    await expect(start(3, { members, data: data(1) })).rejects.toThrow("belongs to member 1");
  });

  it("give up joining where nobody listens, and release the directory", async () => {
    const { members, start } = await site();
    for (let count = 0; count < 2; count++)
      await expect(start(4, { join: members[1], timeout: 50 })).rejects.toThrow("ECONNREFUSED");
  });

  it("wait to join at a name whose addresses all refuse the connection", async () => {
    const { members, start } = await site();
    await start(1, { address: members[1] });
    const refused = Object.assign(new Error("connect"), { code: "ECONNREFUSED", syscall: "connect" });
    const find = vi.spyOn(Names.prototype, "find").mockResolvedValue([{ address: "127.0.0.1", family: 4 }]);
    onTestFinished(() => find.mockRestore());
    // The error of a socket that has tried several addresses.
    find.mockRejectedValueOnce(Object.assign(new AggregateError([refused, refused]), { code: refused.code }));
    const second = await start(2, { join: members[1].replace("127.0.0.1", "localhost") });
    expect(second.members.length).toBe(2);
  });

  it.each([
    [{ folder: "x" }, "no field folder"],
    [{ members: { 1: "a:1" } }, "id is missing"],
    [{ id: 2, members: { 1: "a:1" } }, "member 2 is not in members"],
    [{ id: 1, members: [{ id: 1 }] }, "give the addresses by id"],
    [{ id: 1, members: { 1: "a:1", x: "a:2" } }, "an id in members"],
    [{ id: 1, members: { 1: "a:1", 2: "a:1" } }, "two members have the address"],
    [{ id: 1, members: { 1: "127.0.0.1:1", 2: "no port" } }, "no port"],
    [{ id: 1, members: { 1: "a:1" }, join: "a:2" }, "only one of them"],
    [{ id: 1, address: "127.0.0.1:1", tls: "/no/such/folder" }, "metalraft certs"],
    [{ tls: "certs" }, "need an address"],
    [{ id: 2, join: "a:1", network: new MemoryNetwork() }, "{ id, address }"],
    [{ snapshot: 1000 }, "snapshot is 1000: give an object"],
    [{ capacity: 5 }, "capacity is 5: give an object"],
    [{ timeout: -1 }, "timeout"],
    [{ capacity: { electionTimout: 5 } }, "no field electionTimout"],
  ])("refuse the options %o", async (options, message) => {
    await expect(startReplica(journal, { data: null, ...(options as object) })).rejects.toThrow(message);
  });
});
