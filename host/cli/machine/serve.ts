/** `metalraft machine serve`: joins a cluster of boards as a learner, and serves its calls and a page. */

import { basename, extname } from "node:path";
import { Command, Option } from "#included/commander";
import { type BoardMember, startBoardMember } from "../../boards/board-member.js";
import { search } from "../../boards/discovery.js";
import { AccessPolicy } from "../../server/replica/access.js";
import { boardTarget } from "../../server/replica/board-target.js";
import type { FileCheck } from "../../server/replica/deployment-route.js";
import type { ServeReplicaOptions } from "../../server/replica/options.js";
import { type ServedReplica, servePort } from "../../server/replica/port.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";
import { loadMachine, type TypedMachine } from "../../wasm-machine/wasm-machine.js";
import { address, clusterId, directoryPath, nodeId } from "../flags/flags.js";
import { say, tell, UsageError } from "../process/output.js";
import { onStopSignals } from "../process/stop-signals.js";
import { pageRoutes } from "./overview.js";
import { pageUrls } from "./page-urls.js";
import { Project } from "./project-directory.js";
import { planServe, type ServeFlags, type ServePlan, UDP_PORT } from "./serve-plan.js";

const HELP = `
Examples:
  metalraft machine serve      in the directory of metalraft machine project
  metalraft machine serve door.wasm --join 192.168.1.21:7400 --datagram-key key --data gateway
  METALRAFT_TOKEN=secret metalraft machine serve door.wasm --join 192.168.1.21:7400 --data gateway --listen 0.0.0.0:8201

A project supplies the file, the key and both tokens. There, the page is served to the whole network, on port 8201.
Open the address in a browser. The member has no vote, so the boards go on without it.`;

export function serveCommand(): Command {
  return new Command("serve")
    .description("join a cluster of boards as a learner, and serve its calls and a page over HTTP")
    .argument("[file]", "the .wasm file that the boards run")
    .option("--join <host:port>", "the UDP address of any board (default: search the local network)", address)
    .option("--data <directory>", "where this member keeps its log", directoryPath)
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
  checkFile?: FileCheck,
): Promise<ServedReplica> {
  const target = boardTarget(member, checkFile);
  const page = pageRoutes(member, basename(file, extname(file)), new AccessPolicy(options));
  return servePort({ ...target, adminRoutes: [...target.adminRoutes, ...page] }, { ...options, calls: true });
}

const text = ({ host, port }: SocketAddress) => formatAddress(host, port);

async function runServe(file: string | undefined, flags: ServeFlags): Promise<void> {
  const project = Project.here();
  const plan = planServe(file, flags, project);
  let fail = (_: Error) => {};
  const failed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  const member = await startMember(plan, fail);
  const stop = onStopSignals(() => process.exit(1));
  try {
    const { adminToken, listen, token } = plan;
    const allowedHosts = flags.allowedHosts?.split(",").map((name) => name.trim());
    const served = await serveMachine(member, plan.file, { listen: text(listen), token, adminToken, allowedHosts });
    try {
      const isNew = member.node.status.lastIndex === 0;
      const boards = isNew ? await join(member, plan) : member.node.members().map((each) => each.address);
      const hosts = boards.map((each) => each.replace(/:.*/, ""));
      // A token that the user has chosen is not printed.
      const login = token === flags.token ? "" : `#token=${token}`;
      const urls = pageUrls({ host: listen.host, port: served.port }, hosts).map((url) => url + login);
      say(`member ${plan.id} serves ${urls.join(" and ")} until Ctrl-C`);
      if (project !== undefined) recordVersions(member, project).catch(fail);
      const end = await Promise.race([stop.requested, failed]);
      if (end instanceof Error) throw end;
    } finally {
      await served.stop();
    }
  } finally {
    stop.dispose();
    await member.stop();
  }
}

/** A learner has never voted, so it can safely return with its id and its log. It does that only at a start: a removal is deliberate. */
async function startMember(plan: ServePlan, fail: (error: Error) => void): Promise<BoardMember<TypedMachine>> {
  const { cluster, data, electionTimeout, id, keyFile } = plan;
  let hadLeader = false;
  const onRemoved = () => {
    if (hadLeader) return tell(`member ${id} was removed from its cluster: restart this command to join again`);
    tell(`member ${id} was removed from its cluster while it was off, and joins again`);
    starting.then((member) => join(member, plan)).catch(fail);
  };
  const starting = startBoardMember(await loadMachine<TypedMachine>(plan.file), {
    id,
    cluster,
    data,
    listen: text(plan.udp),
    ...(keyFile !== undefined && { keyFile }),
    ...(electionTimeout !== undefined && { electionTimeout }),
    onLeader: (leader) => {
      hadLeader ||= leader !== 0;
      tell(leader === 0 ? "no leader is known" : `member ${leader} leads`);
    },
    onNotice: ({ kind, message }) => (kind === "removed" ? onRemoved() : tell(message)),
    onFailure: fail,
  });
  return starting;
}

/** @returns the addresses of the boards that are being asked */
async function join(member: BoardMember<TypedMachine>, plan: ServePlan): Promise<string[]> {
  const { boardPort: port, cluster, id, udp } = plan;
  const contacts = plan.join ? [text(plan.join)] : await search({ cluster, id, host: udp.host, port });
  if (contacts.length === 0)
    throw new UsageError(
      `the search found no board of cluster 0x${cluster.toString(16)}. Check that you have typed create on one, that this computer is in ` +
        `the same network, and that no firewall or guest network blocks UDP. A board's address still works: --join HOST:${port}`,
    );
  member.join(contacts);
  return contacts;
}

/** Keeps the running machine in the project, so that the next image takes over from it. */
async function recordVersions(member: BoardMember<TypedMachine>, project: Project): Promise<void> {
  const { signal } = new AbortController();
  for (let recorded = ""; member.node.status.running; await member.operations.nextChange(signal)) {
    const { bytes, sha256 } = member.runningFile;
    // A new member has the image's machine until it hears from the cluster.
    if (bytes === undefined || sha256 === recorded || member.node.status.applied === 0) continue;
    project.recordRunning(bytes);
    recorded = sha256;
  }
}
