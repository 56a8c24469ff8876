/** Nodes as `metalraft serve` runs them, in this process. */

import { onTestFinished } from "vitest";
import { pino } from "#included/pino";
import { firstFilesOf, holderOf } from "../../../../host/cli/certs/certs-directory.js";
import type { ServerConfig } from "../../../../host/server/config.js";
import { Server } from "../../../../host/server/server.js";
import { Clock, ignorePauses } from "../../../support/clocks.js";
import { InProcessCluster } from "../../../support/in-process-cluster.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { freePort } from "../../../support/processes/ports.js";

const HOST = "127.0.0.1";
/** A time limit for which no test waits. */
export const AN_HOUR = 3_600_000;

export interface NodePorts {
  readonly id: number;
  readonly raft: number;
  readonly http: number;
}

export async function freeNodePorts(count: number): Promise<NodePorts[]> {
  const found: NodePorts[] = [];
  for (let id = 1; id <= count; id++) found.push({ id, raft: await freePort(), http: await freePort() });
  return found;
}

export interface NodesOptions {
  /** The directory of certificates, for nodes that speak TLS. */
  readonly certs?: string;
  /** Ids of those without data. */
  readonly witnesses?: readonly number[];
  /** In ms. */
  readonly requestTimeout?: number;
  readonly clientBytes?: number;
}

export class Nodes extends InProcessCluster<Server> {
  readonly directory = temporaryDirectory();

  constructor(
    readonly members: readonly NodePorts[],
    private readonly options: NodesOptions = {},
  ) {
    ignorePauses();
    super(members.length, new Clock(20));
    // This runs before the directory is removed.
    onTestFinished(() => this.stopAll());
  }

  async start(id: number, overrides: Partial<ServerConfig> = {}): Promise<Server> {
    const place = this.members.find((member) => member.id === id);
    if (place === undefined) throw new RangeError(`there is no place for node ${id}`);
    const { certs, requestTimeout = 10_000, witnesses = [] } = this.options;
    const node = new Server({
      id,
      cluster: 0x5707en,
      data: `${this.directory}/${id}`,
      origin: "first",
      members: this.members.map((member) => ({
        id: member.id,
        priority: 0,
        witness: witnesses.includes(member.id),
        board: false,
        raft: `${HOST}:${member.raft}`,
        http: `${HOST}:${member.http}`,
      })),
      join: [],
      listen: { host: HOST, port: place.raft },
      http: { host: HOST, port: place.http },
      boards: undefined,
      tls:
        certs === undefined
          ? undefined
          : { ...firstFilesOf(certs, [holderOf(id), holderOf("*")]), anonymousClients: false },
      log: pino({ level: "silent" }),
      electionTimeout: 300,
      electionJitter: 300,
      heartbeat: 50,
      requestTimeout,
      snapshotEntries: 1000,
      snapshotBytes: 1 << 20,
      keepEntries: 100,
      leaseDrift: 0,
      quiesceRounds: 0,
      historyBytes: 1 << 20,
      quotaBytes: 1 << 30,
      clientBytes: this.options.clientBytes,
      ...overrides,
    });
    await node.start();
    return this.started(id, node);
  }

  /** The id of the leader, as soon as there is one. */
  leader(): Promise<number> {
    return this.until(() => [...this.running].find(([id, node]) => node.status.leader === id)?.[0]);
  }

  protected stopMember(node: Server): Promise<unknown> {
    return node.stop({ handOver: false });
  }
}
