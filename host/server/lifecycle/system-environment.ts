/** The environment of a server on this machine: the system's clocks and files, and TCP or, with boards, UDP. */

import { MAX_REDIAL_MS } from "../../member/roster.js";
import { MemberTransport, MemberUdpTransport } from "../../port/cluster/member-address.js";
import { SYSTEM_RUNTIME } from "../../port/runtime.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { RealTimers } from "../../timer/real.js";
import type { SocketAddress } from "../../transport/address.js";
import { MemoryNetwork, MemoryTransport } from "../../transport/memory.js";
import type { SeenAt } from "../../transport/names.js";
import { emptyStats } from "../../transport/tcp/context.js";
import { tlsPolicyOf } from "../../transport/tls/mode.js";
import { KeyFile } from "../../transport/udp/aead/keys.js";
import { RpcClient } from "../../transport/udp/rpc-client.js";
import type {
  DatagramOptions,
  PeerNetwork,
  PeerNetworkOptions,
  ServerEnvironment,
} from "../environment/environment.js";
import { HttpMemberClient } from "../environment/member-client.js";
import { diskSpaceOf } from "../observe/monitors/disk-space.js";

export const SYSTEM_ENVIRONMENT: ServerEnvironment = {
  runtime: SYSTEM_RUNTIME,
  createTimers: () => new RealTimers(),
  openFileSystem: (waiting) => new NodeFileSystem(waiting),
  openNetwork: (options) => {
    const { datagrams, listen } = options;
    if (listen === undefined) return withoutPeers(options);
    return datagrams === undefined ? overTcp(options, listen) : overUdp(options, listen, datagrams);
  },
  hasSockets: true,
  diskSpace: diskSpaceOf,
};

function memberClientOf({ credentials, tlsMode }: PeerNetworkOptions, seenAt?: SeenAt): HttpMemberClient {
  return new HttpMemberClient(tlsPolicyOf(credentials, tlsMode).dialing, seenAt);
}

function withoutPeers(options: PeerNetworkOptions): PeerNetwork {
  const transport = new MemoryTransport(new MemoryNetwork(), options.id);
  return { transport, memberClient: memberClientOf(options), stats: emptyStats };
}

function overTcp(options: PeerNetworkOptions, { host, port }: SocketAddress): PeerNetwork {
  const { addressOf, cluster, credentials, id, identity, insecure, onNotice, tlsMode } = options;
  const transport = new MemberTransport(
    {
      id,
      cluster,
      identity,
      host,
      port,
      onNotice,
      tls: credentials,
      tlsMode,
      insecure,
      backoffMaxMs: MAX_REDIAL_MS,
    },
    addressOf,
  );
  return {
    transport,
    memberClient: memberClientOf(options, (name) => transport.seenAt(name)),
    stats: () => transport.stats,
    roundTrip: (peer) => transport.roundTripTo(peer),
  };
}

function overUdp(options: PeerNetworkOptions, { host, port }: SocketAddress, datagrams: DatagramOptions): PeerNetwork {
  const { addressOf, boardIdentity, cluster, id, insecure, onKeyNotice, onNotice } = options;
  const { keyFile, maxMessageBytes, unsealedToo } = datagrams;
  const keys = keyFile === undefined ? undefined : new KeyFile(keyFile, onKeyNotice);
  const transport = new MemberUdpTransport(
    { id, cluster, host, port, onNotice, maxMessageBytes, keys, unsealedToo, insecure, identity: boardIdentity },
    addressOf,
  );
  const rpc = new RpcClient({
    id,
    cluster,
    incarnation: Date.now(),
    send: (to, message) => transport.send(to, message),
  });
  transport.onRpc((message) => rpc.received(message));
  return {
    transport,
    memberClient: memberClientOf(options),
    stats: () => transport.stats,
    rpc,
    mayBeMute: () => true,
  };
}
