/**
 * Many groups over TCP and on real disks: the connection of two hosts, and how a quiescent group learns that its leader
 * is gone.
 */

import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { type EntryPosition, GroupHost, GroupWal, TcpTransport } from "../../../host/index.js";
import { Clock } from "../../support/clocks.js";
import { InProcessCluster } from "../../support/in-process-cluster.js";
import { Recorder, text, until } from "../../support/memory-cluster.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

const GROUPS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

interface Part {
  readonly host: GroupHost<EntryPosition>;
  readonly transport: TcpTransport;
}

class TcpGroups extends InProcessCluster<Part> {
  readonly #directory = temporaryDirectory();

  constructor(size: number) {
    super(size, new Clock());
    // This runs before the directory is removed.
    onTestFinished(() => this.stopAll());
  }

  async start(id: number): Promise<void> {
    const transport = new TcpTransport({ cluster: 3n, id, host: "127.0.0.1", port: 0 });
    const wal = new GroupWal({ directory: join(this.#directory, String(id)) });
    const capacity = { electionTimeout: 500, electionJitter: 500, heartbeat: 50 };
    const host = new GroupHost<EntryPosition>({ cluster: 3n, id, transport, wal, capacity });
    await host.start();
    this.started(id, { host, transport });
  }

  nodes(group: number) {
    return [...this.running.values()].map(({ host }) => host.node(group)).filter((node) => node !== undefined);
  }

  protected stopMember({ host }: Part): Promise<void> {
    return host.stop();
  }
}

describe("many groups over TCP", () => {
  test("two hosts have one connection for all groups, and a quiescent group elects when its leader's host stops", async () => {
    const cluster = new TcpGroups(3);
    for (const id of cluster.ids) await cluster.start(id);
    const members = [...cluster.running].map(([id, { transport }]) => ({ id, address: transport.address }));
    for (const { host } of cluster.running.values()) {
      for (const group of GROUPS) await host.add(group, { members, machine: new Recorder() });
    }
    await until(() => GROUPS.every((group) => cluster.nodes(group).some((node) => node.isLeader)));
    await until(() => GROUPS.every((group) => cluster.nodes(group).every((node) => node.status.quiescent)));
    for (const { transport } of cluster.running.values()) {
      expect(transport.connected).toHaveLength(2);
      await until(() => transport.openSockets === 2);
    }

    const leader = cluster.nodes(4).find((node) => node.isLeader)?.status.id ?? 0;
    await cluster.stop(leader);
    const next = await until(() => cluster.nodes(4).find((node) => node.isLeader));
    await next.propose(text("still here"));
  });
});
