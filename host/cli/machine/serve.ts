/** `metalraft machine serve`: joins a cluster of boards as a learner, and serves its calls and a page. */

import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, extname } from "node:path";
import { Command, Option } from "#included/commander";
import { type BoardMember, startBoardMember } from "../../boards/board-member.js";
import { isExposed } from "../../member/notices.js";
import { ownerIn } from "../../node/owner.js";
import { AccessPolicy } from "../../server/replica/access.js";
import { boardTarget } from "../../server/replica/board-target.js";
import type { ServeReplicaOptions } from "../../server/replica/options.js";
import { type ServedReplica, servePort } from "../../server/replica/port.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { loadMachine, type TypedMachine } from "../../wasm-machine/wasm-machine.js";
import { address, clusterId, directoryPath, nodeId } from "../flags/flags.js";
import { say, tell, UsageError } from "../process/output.js";
import { onStopSignals } from "../process/stop-signals.js";
import { pageRoutes } from "./overview.js";

const UDP_PORT = 7400;
/** The range of a drawn id. People give small ones to their boards. */
const DRAWN_IDS = [100_000, 1_000_000] as const;

const HELP = `
Examples:
  metalraft machine serve door.wasm --join 192.168.1.21:7400 --datagram-key key --data gateway
  METALRAFT_TOKEN=secret metalraft machine serve door.wasm --join 192.168.1.21:7400 --data gateway --listen 0.0.0.0:8201

Open the address in a browser. The member has no vote, so the boards go on without it.`;

interface ServeFlags {
  readonly join: SocketAddress;
  readonly data: string;
  readonly listen?: SocketAddress;
  readonly udp?: SocketAddress;
  readonly id?: number;
  readonly cluster?: bigint;
  readonly datagramKey?: string;
  readonly token?: string;
  readonly adminToken?: string;
  readonly allowedHosts?: string;
}

export function serveCommand(): Command {
  return new Command("serve")
    .description("join a cluster of boards as a learner, and serve its calls and a page over HTTP")
    .argument("<file>", "the .wasm file that the boards run")
    .requiredOption("--join <host:port>", "the UDP address of any board", address)
    .requiredOption("--data <directory>", "where this member keeps its log", directoryPath)
    .option("--listen <host:port>", "the address for HTTP (default: 127.0.0.1:8201)", address)
    .option("--datagram-key <file>", "the boards' key for datagrams")
    .option("--udp <host:port>", `this member's address for datagrams (default: port ${UDP_PORT})`, address)
    .option("--id <number>", "this member's id (default: as last time, or a random one)", nodeId)
    .option("--cluster <id>", "the boards' cluster id, such as 0x2 (default: as last time, or 0x1)", clusterId)
    .addOption(new Option("--token <token>", "the secret of the page and of calls").env("METALRAFT_TOKEN"))
    .addOption(new Option("--admin-token <token>", "the secret of deploy and status").env("METALRAFT_ADMIN_TOKEN"))
    .option("--allowed-hosts <name,...>", "further names of this computer in a browser's address")
    .addHelpText("after", HELP)
    .action(runServe);
}

/** Serves a member as `serveReplica` does, and its page. The file's name is the page's title. */
export function serveMachine(
  member: BoardMember<TypedMachine>,
  file: string,
  options: Omit<ServeReplicaOptions, "calls">,
): Promise<ServedReplica> {
  const target = boardTarget(member);
  const page = pageRoutes(member, basename(file, extname(file)), new AccessPolicy(options));
  return servePort({ ...target, adminRoutes: [...target.adminRoutes, ...page] }, { ...options, calls: true });
}

async function runServe(file: string, flags: ServeFlags): Promise<void> {
  const { adminToken, data, datagramKey, join, listen = { host: "127.0.0.1", port: 8201 }, token } = flags;
  const { udp = { host: isExposed(join.host) ? "0.0.0.0" : "127.0.0.1", port: UDP_PORT } } = flags;
  const text = ({ host, port }: SocketAddress) => formatAddress(host, port);
  if (isExposed(listen.host) && token === undefined)
    throw new UsageError(`anybody who reaches ${text(listen)} could make calls: give --token, or listen on 127.0.0.1`);
  const owner = existsSync(data) ? ownerIn(new OwnerFile(data, new NodeFileSystem())) : undefined;
  const { cluster = owner?.cluster ?? 1n, id = owner?.id ?? randomInt(...DRAWN_IDS) } = flags;
  if (owner !== undefined && (owner.cluster !== cluster || owner.id !== id))
    throw new UsageError(
      `${data} belongs to member ${owner.id} of cluster 0x${owner.cluster.toString(16)}: give another --data`,
    );
  let fail = (_: Error) => {};
  const failed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  const member = await startBoardMember(await loadMachine<TypedMachine>(file), {
    id,
    cluster,
    data,
    listen: text(udp),
    join: text(join),
    ...(datagramKey !== undefined && { keyFile: datagramKey }),
    onLeader: (leader) => tell(leader === 0 ? "no leader is known" : `member ${leader} leads`),
    onNotice: ({ message }) => tell(message),
    onFailure: fail,
  });
  const stop = onStopSignals(() => process.exit(1));
  try {
    const allowedHosts = flags.allowedHosts?.split(",").map((name) => name.trim());
    const served = await serveMachine(member, file, { listen: text(listen), token, adminToken, allowedHosts });
    say(`member ${id} serves ${served.url}/ until Ctrl-C`);
    const end = await Promise.race([stop.requested, failed]);
    await served.stop();
    if (end instanceof Error) throw end;
  } finally {
    stop.dispose();
    await member.stop();
  }
}
