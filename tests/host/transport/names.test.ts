/** How names are looked up, with name servers on loopback that answer as a test says. */

import { createSocket, type Socket } from "node:dgram";
import { expect, onTestFinished, test, vi } from "vitest";
import { NameError, Names } from "../../../host/transport/names.js";
import { candidatesOf, hostsAddresses, readSearch, type Search } from "../../../host/transport/names-files.js";
import { type SystemLookup, SystemResolver } from "../../../host/transport/system-resolver.js";

const NO_SEARCH: Search = { domains: [], dots: 1 };
const TYPE_A = 1;
const NO_SUCH_NAME = 3;

/** Knows the IPv4 addresses of some names; counts what it is asked. */
class NameServer {
  readonly asked: string[] = [];
  readonly #socket: Socket = createSocket("udp4");

  constructor(readonly known: Record<string, string>) {
    this.#socket.on("message", (query, { address, port }) => {
      const end = query.indexOf(0, 12) + 5;
      const labels: string[] = [];
      for (let at = 12; query[at] !== 0; at += 1 + (query[at] ?? 0)) {
        labels.push(query.toString("latin1", at + 1, at + 1 + (query[at] ?? 0)));
      }
      const name = labels.join(".");
      const ip = this.known[name];
      const hasAddress = ip !== undefined && query.readUInt16BE(end - 4) === TYPE_A;
      if (query.readUInt16BE(end - 4) === TYPE_A) this.asked.push(name);
      const reply = Buffer.from(query.subarray(0, end));
      reply.writeUInt16BE(0x8180 | (ip === undefined ? NO_SUCH_NAME : 0), 2);
      reply.writeUInt16BE(Number(hasAddress), 6);
      reply.fill(0, 8, 12);
      const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...(ip ?? "").split(".").map(Number)];
      this.#socket.send(Buffer.concat([reply, Buffer.from(hasAddress ? record : [])]), port, address);
    });
  }

  /** Resolves with its address. */
  async start(): Promise<string> {
    await new Promise<void>((resolve) => this.#socket.bind(0, "127.0.0.1", resolve));
    onTestFinished(() => void this.#socket.close());
    return `127.0.0.1:${this.#socket.address().port}`;
  }
}

/** A name server that never answers. */
async function deadServer(): Promise<string> {
  const socket = createSocket("udp4");
  await new Promise<void>((resolve) => socket.bind(0, "127.0.0.1", resolve));
  onTestFinished(() => void socket.close());
  return `127.0.0.1:${socket.address().port}`;
}

const notFound: SystemLookup = () => Promise.reject(Object.assign(new Error("getaddrinfo"), { code: "ENOTFOUND" }));
const PI = [{ address: "10.0.0.9", family: 4 }];

function newNames(servers: readonly string[], search = NO_SEARCH, system = notFound): Names {
  const names = new Names({ servers, search, system });
  onTestFinished(() => names.close());
  return names;
}

test("a name server that is down is passed over", async () => {
  const server = new NameServer({ "n1.test": "10.0.0.1" });
  const names = newNames([await deadServer(), await server.start()]);
  expect(await names.find("n1.test")).toEqual([{ address: "10.0.0.1", family: 4 }]);
});

test("those who want one name share the look-up, and a failure holds for a moment too", async () => {
  const server = new NameServer({ "n1.test": "10.0.0.1" });
  const names = newNames([await server.start()]);
  await Promise.all([names.find("n1.test"), names.find("n1.test")]);
  await names.find("n1.test");
  for (let i = 0; i < 3; i++)
    await expect(names.find("gone.test")).rejects.toThrow("gone.test: neither the hosts file");
  expect(server.asked).toEqual(["n1.test", "gone.test"]);
});

test("a short name is looked for in the domains of the system, and the first of them that has it counts", async () => {
  const server = new NameServer({ "n1.b.test": "10.0.0.2", n1: "10.0.0.3" });
  const names = newNames([await server.start()], { domains: ["a.test", "b.test"], dots: 1 });
  expect(await names.find("n1")).toEqual([{ address: "10.0.0.2", family: 4 }]);
});

test("where a host is seen to be comes after what a name server says, and counts if that knows nothing", async () => {
  const servers = [await new NameServer({ "n1.test": "10.0.0.1" }).start()];
  const seen: Record<string, string> = { "n1.test": "10.0.0.7", "n2.test": "fd00::7" };
  const names = new Names({ servers, search: NO_SEARCH, system: notFound, seenAt: (host) => seen[host] });
  onTestFinished(() => names.close());
  const [named, other] = ["10.0.0.1", "10.0.0.7"].map((address) => ({ address, family: 4 }));
  expect(await names.find("n1.test")).toEqual([named, other]);
  expect(await names.find("n2.test")).toEqual([{ address: "fd00::7", family: 6 }]);
  await expect(names.find("n3.test")).rejects.toBeInstanceOf(NameError);
  seen["n1.test"] = "10.0.0.1";
  expect(await names.find("n1.test")).toEqual([named]);
});

test("the system's resolver gets only the names that the name servers do not know", async () => {
  const system = vi.fn(async () => PI);
  const names = newNames([await new NameServer({ "n1.test": "10.0.0.1" }).start()], NO_SEARCH, system);
  await names.find("n1.test");
  expect(await names.find("pi1.local")).toEqual(PI);
  expect(system.mock.calls).toEqual([["pi1.local"]]);
});

test("while the name servers are silent, the system's resolver gets only names of the local network", async () => {
  const names = newNames([await deadServer()], NO_SEARCH, async () => PI);
  const found = await Promise.all(["pi1.local", "pi1", "n1.test"].map((host) => names.find(host).catch(() => "none")));
  expect(found).toEqual([PI, PI, "none"]);
});

test("a slow name occupies one thread of the process, and names with an earlier answer do not wait for it", async () => {
  const asked: string[] = [];
  let answerSlowName = () => {};
  const slow = new Promise<void>((resolve) => {
    answerSlowName = resolve;
  });
  onTestFinished(answerSlowName);
  const system: SystemLookup = async (host) => {
    asked.push(host);
    if (host === "slow.local") await slow;
    return PI;
  };
  const [one, other] = [new SystemResolver(system), new SystemResolver(system)];
  await one.find("pi1.local");
  const waiting = [one.find("slow.local"), one.find("slow.local"), other.find("pi2.local")];
  expect(await one.find("pi1.local")).toEqual(PI);
  await new Promise(setImmediate);
  expect(asked).toEqual(["pi1.local", "slow.local"]);
  other.close();
  answerSlowName();
  await Promise.all(waiting);
  expect(await one.find("slow.local")).toEqual(PI);
  expect(asked).not.toContain("pi2.local");
});

test("closing ends a look-up at once", async () => {
  const names = newNames([await deadServer()]);
  const found = names.find("n1.test");
  names.close();
  await expect(found).rejects.toBeInstanceOf(NameError);
  await expect(names.find("n2.test")).rejects.toBeInstanceOf(NameError);
});

test("answers in the forms that sockets ask for", async () => {
  const server = new NameServer({ "n1.test": "10.0.0.1" });
  const names = newNames([await server.start()]);
  const lookup = (options: { all?: boolean; family?: number }) =>
    new Promise((resolve) => names.lookup("n1.test", options, (...response) => resolve(response)));
  expect(await lookup({})).toEqual([null, "10.0.0.1", 4]);
  expect(await lookup({ all: true })).toEqual([null, [{ address: "10.0.0.1", family: 4 }]]);
  expect(await lookup({ family: 6 })).toMatchObject([{ code: "ENODATA" }, ""]);
});

test("reads the hosts file", () => {
  const text =
    "127.0.0.1 localhost\n::1\tlocalhost ip6-localhost # loopback\n#10.0.0.9 n1\n10.0.0.1  N1.test n1\r\nwrong n1\n";
  expect(hostsAddresses("n1", text)).toEqual([{ address: "10.0.0.1", family: 4 }]);
  expect(hostsAddresses("localhost", text).map(({ family }) => family)).toEqual([4, 6]);
  expect(hostsAddresses("localhost", "").map(({ address }) => address)).toEqual(["127.0.0.1", "::1"]);
  expect(hostsAddresses("loopback", text)).toEqual([]);
});

test("reads resolv.conf, as Kubernetes writes it", () => {
  const search = readSearch("nameserver 10.0.0.10\nsearch a.svc.cluster.local svc.cluster.local\noptions ndots:5\n");
  expect(candidatesOf("n-1.raft", search)).toEqual([
    ...["n-1.raft.a.svc.cluster.local", "n-1.raft.svc.cluster.local"],
    "n-1.raft",
  ]);
  expect(candidatesOf("n-1.raft.", search)).toEqual(["n-1.raft"]);
  expect(candidatesOf("n.test", readSearch(""))).toEqual(["n.test"]);
});
