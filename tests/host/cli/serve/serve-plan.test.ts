/** A node's origin from the flags of `serve`, and the owner of a data directory. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { formatMember } from "../../../../host/cli/flags/flags.js";
import { type IdentityFlags, identify, planStart } from "../../../../host/cli/serve/restart.js";
import { planServe } from "../../../../host/cli/serve/serve-plan.js";
import {
  checkDirectory,
  isNodeRecordLost,
  type NodeRecord,
  type NodeStart,
  readNodeRecord,
  writeNodeRecord,
} from "../../../../host/member/directory/node-record.js";

const LISTEN = { host: "10.0.0.1", port: 8201 };
const HTTP = { host: "10.0.0.1", port: 8101 };
const OWN = { id: 1, raft: "10.0.0.1:8201", http: "10.0.0.1:8101", witness: false, priority: 0 };

describe("a node", () => {
  test("is one of the first members", () => {
    const other = { ...OWN, id: 2, raft: "10.0.0.2:8201", http: "10.0.0.2:8101" };
    const plan = { origin: "first", members: [OWN, other], join: [], listen: LISTEN, http: HTTP };
    expect(planServe({ id: 1, member: [OWN, other] })).toEqual(plan);
    const listen = { host: "0.0.0.0", port: 1 };
    expect(planServe({ id: 1, member: [OWN, other], listen })).toEqual({ ...plan, listen });
  });

  test("is the first of all", () => {
    expect(planServe({ id: 1, bootstrap: true, listen: LISTEN, http: HTTP, priority: 3 })).toEqual({
      origin: "first",
      members: [{ ...OWN, priority: 3 }],
      join: [],
      listen: LISTEN,
      http: HTTP,
    });
    const listen = { host: "0.0.0.0", port: 8201 };
    const advertise = "10.0.0.1:8201,http=10.0.0.1:8101";
    expect(planServe({ id: 1, bootstrap: true, listen, http: HTTP, advertise }).members).toEqual([OWN]);
  });

  test("is added later", () => {
    const join = [{ host: "10.0.0.9", port: 8101 }];
    expect(planServe({ id: 1, join, listen: LISTEN, http: HTTP })).toEqual({
      origin: "joined",
      members: [],
      join,
      listen: LISTEN,
      http: HTTP,
    });
  });

  test.each([
    [{ id: 1 }, "nothing says which cluster this is"],
    [{ id: 1, bootstrap: true, join: [HTTP] }, "contradict each other"],
    [{ id: 1, bootstrap: true, listen: LISTEN }, "give both"],
    [{ id: 1, join: [HTTP], http: HTTP }, "give both"],
    [{ id: 1, bootstrap: true, listen: { host: "::", port: 1 }, http: HTTP }, "--advertise"],
    [
      { id: 1, bootstrap: true, listen: LISTEN, http: HTTP, advertise: "h:1" },
      "--advertise h:1 lacks the address for HTTP",
    ],
    [{ id: 2, member: [OWN] }, "there is no --member for node 2"],
    [{ id: 1, member: [{ ...OWN, witness: true }] }, "all members are witnesses"],
  ])("%j is refused", (flags, message) => {
    expect(() => planServe(flags)).toThrow(message);
  });
});

describe("a directory", () => {
  const own = { cluster: "0xab", id: 1, origin: "first", transport: "tcp" } as const;

  function directory(): string {
    const made = mkdtempSync(join(tmpdir(), "metalraft-node-folder-"));
    onTestFinished(() => rmSync(made, { recursive: true, force: true }));
    return made;
  }

  test("says whose data it holds", async () => {
    const data = directory();
    expect(readNodeRecord(data)).toBeUndefined();
    expect(readNodeRecord(join(data, "absent"))).toBeUndefined();
    checkDirectory(data, own);
    await writeNodeRecord(data, own);
    expect(readNodeRecord(data)).toEqual(own);
    checkDirectory(data, { ...own, cluster: "0x00ab" });
  });

  test.each([
    [{ ...own, id: 2 }, "holds the data of node 1: leave --id out"],
    [{ ...own, cluster: "0xac" }, "contains a node of cluster 0xab"],
    [{ ...own, origin: "joined" as const }, "without --join"],
    [{ ...own, transport: "udp" as const }, "start it with --transport tcp"],
  ])("is not given to %j", async (other, message) => {
    const data = directory();
    await writeNodeRecord(data, own);
    expect(() => checkDirectory(data, other)).toThrow(message);
  });

  test("of a node that was added never bootstraps a cluster", async () => {
    const data = directory();
    await writeNodeRecord(data, { ...own, origin: "joined" });
    expect(() => checkDirectory(data, own)).toThrow("would start a second cluster");
  });

  test.each(["", "\0\0\0\0"])(
    "whose file a power failure left empty counts as one that does not say: %j",
    async (left) => {
      const data = directory();
      writeFileSync(join(data, "node.json"), left);
      expect(isNodeRecordLost(data)).toBe(true);
      checkDirectory(data, own);
      await writeNodeRecord(data, own);
      expect(isNodeRecordLost(data)).toBe(false);
      expect(readNodeRecord(data)).toEqual(own);
    },
  );

  test("that has lost node.json takes the copy", async () => {
    const data = directory();
    await writeNodeRecord(data, own);
    rmSync(join(data, "node.json"));
    expect(readNodeRecord(data)).toEqual(own);
    await writeNodeRecord(data, own);
    expect(readFileSync(join(data, "node.json"))).toEqual(readFileSync(join(data, "node.json.copy")));
  });

  test("with a file that cannot be read is refused, with a hint", () => {
    const data = directory();
    writeFileSync(join(data, "node.json"), "{");
    expect(() => checkDirectory(data, own)).toThrow(/node\.json cannot be read.*Recreate it/);
  });
});

describe("a node that has run before", () => {
  const start = {
    listen: "0.0.0.0:8201",
    http: "10.0.0.1:8101",
    members: ["1=10.0.0.1:8201,http=10.0.0.1:8101"],
    join: [],
  };
  const said = { cluster: "0xff", id: 1, origin: "first", transport: "udp", start } as const;

  test("is who its directory says, unless flags say something", () => {
    const udp = { ...said, start: { ...start, maxDatagram: 1000 } };
    expect(identify({ data: "d" }, udp)).toEqual({ id: 1, cluster: 255n, transport: "udp", maxDatagram: 1000 });
    expect(identify({ data: "d", id: 2, cluster: 1n, transport: "tcp" }, said)).toEqual({
      id: 2,
      cluster: 1n,
      transport: "tcp",
    });
    expect(() => identify({ data: "d", id: 2 })).toThrow("--cluster must be given: no node has run in d");
    const data = mkdtempSync(join(tmpdir(), "metalraft-serve-"));
    onTestFinished(() => rmSync(data, { recursive: true }));
    writeFileSync(join(data, "wal-1.log"), "");
    expect(() => identify({ data })).toThrow(`must be given: ${data} holds a node's log, but node.json`);
  });

  test("speaks TLS as before, but for what flags say", () => {
    const tls = { ca: "/ca.pem", cert: "/4.pem", key: "/4-key.pem", anonymousClients: false };
    const secure = { ...said, start: { ...start, tls } };
    expect(identify({ data: "d" }, secure)).toMatchObject(tls);
    const renewed = { cert: "new.pem", key: "new-key.pem" };
    expect(identify({ data: "d", ...renewed }, secure)).toMatchObject({ ...tls, ...renewed });
    expect(identify({ data: "d", anonymousClients: true }, secure)).toMatchObject({ ...tls, anonymousClients: true });
    const open = { ...said, start: { ...start, tls: { ...tls, anonymousClients: true } } };
    expect(identify({ data: "d", anonymousClients: false }, open)).toMatchObject(tls);
    // Given anew, all of it is.
    expect(identify({ data: "d", certs: "certs" }, open)).toEqual({ id: 1, cluster: 255n, transport: "udp" });
  });

  test("keeps its consent to plain text until a flag withdraws it", () => {
    const open = { ...said, start: { ...start, insecure: true } };
    expect(identify({ data: "d" }, open)).toMatchObject({ insecure: true });
    expect(identify({ data: "d", insecure: false }, open)).toMatchObject({ insecure: false });
  });

  test("loses that consent at the start that first requires TLS", () => {
    const tls = { ca: "/ca.pem", cert: "/4.pem", key: "/4-key.pem", anonymousClients: true };
    const consentOf = (flags: Partial<IdentityFlags>, before?: NodeStart["tls"]) =>
      identify({ data: "d", ...flags }, { ...said, start: { ...start, insecure: true, tls: before } }).insecure;
    expect(consentOf({ certs: "certs" })).toBeUndefined();
    expect(consentOf({ tlsMode: "require" }, { ...tls, mode: "dial" })).toBeUndefined();
    expect(consentOf({ certs: "certs", tlsMode: "accept" })).toBe(true);
    expect(consentOf({}, { ...tls, mode: "dial" })).toBe(true);
    // Given together with TLS, it is meant for the anonymous clients.
    expect(consentOf({ certs: "certs", insecure: true })).toBe(true);
    expect(consentOf({}, tls)).toBe(true);
  });

  test("is started as the last time, or at other addresses", () => {
    const plan = {
      origin: "first",
      members: [OWN],
      join: [],
      listen: { host: "0.0.0.0", port: 8201 },
      http: HTTP,
      moved: [],
      isOverruled: false,
    };
    expect(planStart({ id: 1 }, "d", said)).toEqual(plan);
    expect(planStart({ id: 1, listen: LISTEN }, "d", said)).toEqual({ ...plan, listen: LISTEN });
    expect(planStart({ id: 1, bootstrap: true, listen: LISTEN, http: HTTP }, "d", said)).toEqual({
      ...plan,
      listen: LISTEN,
    });
  });

  test("and whose directory is that of an earlier version needs all flags once more", () => {
    const { start: _, ...older } = said;
    expect(() => planStart({ id: 1 }, "d", older)).toThrow("d does not say where its node listens");
    expect(planStart({ id: 1, member: [OWN] }, "d", older)).toMatchObject({ members: [OWN], isOverruled: false });
  });

  const at = (id: number, host: number) => ({
    id,
    raft: `10.0.0.${host}:8201`,
    http: `10.0.0.${host}:8101`,
    witness: false,
    priority: 0,
  });
  const trio = [at(1, 1), at(2, 2), { ...at(3, 3), witness: true }];

  test("never takes others for the first members: it could lead without them", () => {
    const among = { ...said, start: { ...start, members: trio.map(formatMember) } };
    const alone = planStart({ id: 1, bootstrap: true, listen: LISTEN, http: HTTP }, "d", among);
    expect(alone).toMatchObject({ members: trio, isOverruled: true });
    expect(planStart({ id: 1, member: trio.slice(0, 2) }, "d", among)).toMatchObject({
      members: trio,
      isOverruled: true,
    });
    const elsewhere = [at(1, 1), at(2, 9), { ...at(3, 3), witness: true }];
    expect(planStart({ id: 1, member: elsewhere }, "d", among)).toMatchObject({
      members: elsewhere,
      isOverruled: false,
    });
  });

  test("moves with all others, whether it bootstrapped the cluster or was added later", () => {
    const member = [at(1, 4), at(2, 5), at(3, 6)];
    expect(planStart({ id: 1, member, moved: true }, "d", said)).toEqual({
      origin: "first",
      members: [at(1, 4)],
      join: [],
      moved: member,
      isOverruled: true,
      listen: { host: "10.0.0.4", port: 8201 },
      http: { host: "10.0.0.4", port: 8101 },
    });
    const added: NodeRecord = {
      ...said,
      id: 2,
      origin: "joined",
      start: { ...start, members: [], join: ["10.0.0.1:8101"] },
    };
    expect(planStart({ id: 2, member, moved: true }, "d", added)).toEqual({
      origin: "joined",
      members: [],
      moved: member,
      isOverruled: false,
      join: [4, 6].map((host) => ({ host: `10.0.0.${host}`, port: 8101 })),
      listen: { host: "10.0.0.5", port: 8201 },
      http: { host: "10.0.0.5", port: 8101 },
    });
    expect(() => planStart({ id: 2, moved: true }, "d", added)).toThrow("--moved needs the new addresses");
  });
});
