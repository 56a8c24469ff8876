/** The settings of `metalraft machine serve`: from its flags, then from the project, then from its data directory. */

import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { ownerIn } from "../../node/owner.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { isExposed, mayBeOpen } from "../../transport/exposure.js";
import { UsageError } from "../process/output.js";
import { HTTP_PORT, type Project, ProjectFile } from "./project-directory.js";

export const UDP_PORT = 7400;
/** The range of a drawn id. People give small ones to their boards. */
const DRAWN_IDS = [100_000, 1_000_000] as const;

export interface ServeFlags {
  readonly join?: SocketAddress;
  readonly data?: string;
  readonly listen?: SocketAddress;
  readonly udp?: SocketAddress;
  readonly id?: number;
  readonly cluster?: bigint;
  readonly datagramKey?: string;
  readonly token?: string;
  readonly adminToken?: string;
  readonly allowedHosts?: string;
  readonly insecure?: boolean;
}

export type ServePlan = Readonly<ReturnType<typeof planServe>>;

/**
 * Works out the settings of `machine serve` from its flags, the project and the data directory.
 * @throws {UsageError} if a setting is missing or unsafe
 */
export function planServe(given: string | undefined, flags: ServeFlags, project: Project | undefined) {
  const file = given ?? project?.imageMachine;
  const {
    data = project?.path(ProjectFile.LOCAL, "member"),
    datagramKey: keyFile = project?.writeKeyFile(),
    join,
  } = flags;
  if (file === undefined || data === undefined)
    throw new UsageError("give the .wasm file and --data, or run this in the directory of metalraft machine project");
  if (join === undefined && keyFile === undefined)
    throw new UsageError("give a board's address with --join, or --datagram-key to search for the boards");
  const boardPort = project?.number("PORT") ?? UDP_PORT;
  const { udp = { host: join && !isExposed(join.host) ? "127.0.0.1" : "0.0.0.0", port: boardPort } } = flags;
  const electionTimeout = project?.number("ELECTION_TIMEOUT");
  return {
    file,
    data,
    keyFile,
    join,
    boardPort,
    udp,
    electionTimeout,
    insecure: flags.insecure,
    ...portOf(flags, project),
    ...idsOf(data, flags, project),
  };
}

function portOf(flags: ServeFlags, project: Project | undefined) {
  const { adminToken = project?.token("admin"), token = project?.token("page") } = flags;
  const host = project && mayBeOpen("0.0.0.0", flags.insecure) ? "0.0.0.0" : "127.0.0.1";
  const { listen = { host, port: HTTP_PORT } } = flags;
  if (!isExposed(listen.host) || (token !== undefined && mayBeOpen(listen.host, flags.insecure)))
    return { listen, token, adminToken };
  const address = formatAddress(listen.host, listen.port);
  throw new UsageError(
    `${address} would be open to the network without encryption: give --token and --insecure, or listen on 127.0.0.1`,
  );
}

function idsOf(data: string, flags: ServeFlags, project: Project | undefined) {
  const owner = existsSync(data) ? ownerIn(new OwnerFile(data, new NodeFileSystem())) : undefined;
  const cluster = flags.cluster ?? BigInt(project?.number("CLUSTER_ID") ?? owner?.cluster ?? 1);
  const id = flags.id ?? owner?.id ?? randomInt(...DRAWN_IDS);
  if (owner === undefined || (owner.cluster === cluster && owner.id === id)) return { cluster, id };
  throw new UsageError(
    `${data} belongs to member ${owner.id} of cluster 0x${owner.cluster.toString(16)}: give another --data`,
  );
}
