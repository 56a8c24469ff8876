/** Connects a replica over TCP: its credentials, its own address, and the first contact with a cluster that it joins. */

import { createServer } from "node:net";
import { isError } from "../../base/realms.js";
import { sleep } from "../../base/runtime.js";
import { MAX_REDIAL_MS } from "../../member/roster.js";
import { PROCESS_RUNTIME } from "../../member/runtime.js";
import { isLogFile, listIfThere } from "../../storage/fs/directory-kind.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { TransportError } from "../../traits/transport.js";
import { formatAddress, parseAddress } from "../../transport/address.js";
import { isOtherCluster } from "../../transport/cluster-identity.js";
import { isExposed } from "../../transport/exposure.js";
import { Names } from "../../transport/names.js";
import type { Notice } from "../../transport/notice.js";
import { type Greeting, greet } from "../../transport/tcp/greet.js";
import { TcpTransport } from "../../transport/tcp/tcp.js";
import type { CredentialSource } from "../../transport/tls/credentials.js";
import { tlsPolicyOf } from "../../transport/tls/mode.js";
import { clusterOf, DEFAULT_TIMEOUT } from "../parts.js";
import { checkLoopback, checkWildcard } from "./setting-checks.js";
import type { Connection, ConnectionRequest } from "./start.js";
import { portTlsOf } from "./tls.js";

/** ms between two attempts to reach the cluster. */
const RETRY_MS = 200;

export async function connectOverTcp(request: ConnectionRequest): Promise<Connection> {
  const { events, id, machine, members, options, record } = request;
  const { join } = options;
  const portTls = portTlsOf(options, id, "Raft", events);
  const tls = portTls?.credentials;
  const { dialing } = tlsPolicyOf(tls, options.tlsMode);
  const joinAddress = typeof join === "object" ? join.address : join;
  const given = joinAddress === undefined ? members.map((member) => member.address) : [joinAddress];
  for (const each of given) parseAddress(each);
  let greeting: Greeting | undefined;
  const reach = async (address: string, signal = options.signal) => {
    greeting ??= await reachCluster({ ...request, options: { ...options, signal } }, address, dialing);
    return greeting;
  };

  let address = options.members?.[id] ?? options.address ?? record.facts.address;
  if (address === undefined) {
    const { localHost } = await reach(joinAddress ?? "");
    const port = options.listen === undefined ? await freePort(localHost) : parseAddress(options.listen).port;
    address = formatAddress(localHost, port);
    await record.update({ address });
  }
  const others = members.filter((member) => member.id !== id);
  const needsDirectory = join === undefined && others.length === 0 && isExposed(parseAddress(address).host);
  if (needsDirectory && options.data !== undefined && !record.hasRun) expectLog(options.data, address);
  for (const notice of [{ id, address }, ...others].map(checkWildcard)) if (notice !== undefined) events.notice(notice);
  const { listen = address } = options;
  const onNotice = (notice: Notice) => {
    const hint = isOtherCluster(notice.message) ? `. Its machine is not "${machine.name}"` : "";
    events.notice({ ...notice, message: `member ${id}: ${notice.message}${hint}` });
  };
  const transport = new TcpTransport({
    ...parseAddress(listen),
    id,
    cluster: clusterOf(machine),
    identity: () => record.identity,
    tls,
    tlsMode: options.tlsMode,
    insecure: options.insecure,
    onNotice,
    backoffMaxMs: MAX_REDIAL_MS,
  });
  const running = new AbortController();
  portTls?.monitor(running.signal);
  const peers = given.filter((each) => each !== address);
  const names = new Names();
  // The start does not wait for name servers.
  void checkLoopback({ id, address, listen }, peers, names).then((notice) => {
    if (notice !== undefined && !running.signal.aborted) events.notice(notice);
  });
  const stopMonitors = () => {
    running.abort();
    names.close();
  };
  const connection = { transport, members, needsDirectory, credentials: tls, stopMonitors };
  if (joinAddress === undefined) return connection;
  const contact = async (signal?: AbortSignal) => ({ id: (await reach(joinAddress, signal)).id, address: joinAddress });
  return { ...connection, join: { address, contact } };
}

/** Refuses an empty directory for a member that names no peers: its volume may only be missing. */
function expectLog(directory: string, address: string): void {
  if (listIfThere(directory, new NodeFileSystem()).some(isLogFile)) return;
  throw new RangeError(
    `${directory} is empty, so this member would create a cluster of its own at ${address}. If it has run before, ` +
      `mount its volume. For a new cluster, start it once with address: "127.0.0.1:${parseAddress(address).port}" ` +
      "and without members, or list all members",
  );
}

/**
 * Waits for the member at an address, which may be starting too.
 * @throws {TransportError}
 */
async function reachCluster(
  { id, machine, options }: ConnectionRequest,
  address: string,
  tls: CredentialSource | undefined,
): Promise<Greeting> {
  const { signal = new AbortController().signal, timeout = DEFAULT_TIMEOUT } = options;
  const cluster = clusterOf(machine);
  const cannot = `member ${id} cannot join at ${address}`;
  for (const deadline = PROCESS_RUNTIME.now() + timeout; ; await sleep(PROCESS_RUNTIME, RETRY_MS, signal)) {
    signal.throwIfAborted();
    const greeting = await greet(parseAddress(address), { id, cluster, tls }).catch(
      (error: NodeJS.ErrnoException) => error,
    );
    if (isError(greeting)) {
      // A name with several addresses fails with an AggregateError.
      const isOfSocket = greeting.syscall !== undefined || greeting.name === "AggregateError";
      const isPassing = isOfSocket && greeting.code !== "ECONNRESET";
      if (isPassing && PROCESS_RUNTIME.now() < deadline) continue;
      throw new TransportError(`${cannot}: ${greeting.message || greeting.code}`, { cause: greeting });
    }
    if (greeting.cluster !== cluster)
      throw new TransportError(`${cannot}: the member there runs another machine than "${machine.name}"`);
    if (greeting.id === id)
      throw new TransportError(
        `${cannot}: the member there has the same id. Give another member's address, and a new id`,
      );
    return greeting;
  }
}

function freePort(host: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer().once("error", reject);
    server.listen({ host, port: 0 }, () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}
