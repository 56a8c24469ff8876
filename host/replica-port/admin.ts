/** The administration routes of a replica. Its members have no HTTP addresses, so peer requests reach them. */

import { MEMBER_STATUS_PREFIX, RESYNC_PATH, resyncSchema, STATUS_PATH } from "../client/admin-body.js";
import { HttpError } from "../http/http-error.js";
import { type BufferedResponse, jsonResponse } from "../http/response.js";
import { backupFilePieces } from "../member/backup-file.js";
import { CorruptError, NotLeaderError, RaftError } from "../node/errors.js";
import { membersIn } from "../port/cluster/admin-members.js";
import { Administration, type RemoteLeader, refusing } from "../port/cluster/administration.js";
import { ClusterError, outcomeUnknown } from "../port/cluster/cluster-error.js";
import { LeaderRouter } from "../port/cluster/leader-router.js";
import { httpAddressIn } from "../port/cluster/served-node.js";
import { expectParameters, memberId } from "../port/net/http/request-target.js";
import type { RequestContext, Route } from "../port/net/http/route.js";
import { adminRoutes, readJson } from "../port/routes/admin.js";
import { BACKUP_PATH, sendBackup, wantsStream } from "../port/routes/backup.js";
import { SYSTEM_RUNTIME } from "../port/runtime.js";
import { NotAppliedError } from "../replica/calls/limits.js";
import type { BackupSink } from "../replica/operations/operations.js";
import type { MemberView } from "../replica/operations/remote-admin.js";
import { clusterOf } from "../replica/parts.js";
import type { RunningReplica } from "../replica/replica.js";
import { fileBytes } from "../storage/snapshot/format.js";
import { formatCluster, NO_IDENTITY } from "../transport/cluster-identity.js";

/** The time limit for a member's status, in ms. It is short, so that a user soon sees that a member is down. */
const STATUS_TIMEOUT_MS = 1000;

export function replicaAdminRoutes(replica: RunningReplica): Route[] {
  const { id, node, operations } = replica;
  const ownStatus = (context: RequestContext) => status(replica, id, context);
  const memberStatus = (context: RequestContext) =>
    status(replica, memberId(context.target.path.slice(MEMBER_STATUS_PREFIX.length)), context);
  return [
    { name: "status", path: STATUS_PATH, methods: { GET: ownStatus } },
    { name: "member status", path: MEMBER_STATUS_PREFIX, methods: { GET: memberStatus } },
    { name: "backup", path: BACKUP_PATH, methods: { GET: (context) => backup(replica, context) } },
    { name: "resync", path: RESYNC_PATH, methods: { POST: (context) => resync(replica, context) } },
    ...adminRoutes({
      node,
      administration: administrationOf(replica),
      identity: () => operations.parts.record.identity,
    }),
  ];
}

function administrationOf(replica: RunningReplica): Administration {
  const { node, operations } = replica;
  return new Administration({
    node,
    router: new LeaderRouter({ node, isRemoved: () => replica.isRemoved }),
    remoteLeader: remoteLeaderOf(replica),
    // No read, because a replica whose state differs can still be administered.
    catchUp: () => node.catchUp(),
    now: () => SYSTEM_RUNTIME.now(),
    expectCapable: async (added, all, force) => {
      // Only a join checks the new member's machine and data.
      if (added.length > 0)
        throw new ClusterError("bad change", "a replica adds itself: start it with the option join");
      if (all.some(({ address }) => httpAddressIn(address) !== undefined))
        throw new ClusterError(
          "bad change",
          "replicas know no HTTP addresses: to move one, restart it with its new address",
        );
      await operations.expectStateAmong(all, force);
    },
  });
}

function remoteLeaderOf(replica: RunningReplica): RemoteLeader {
  const { id, node } = replica;
  const { admin } = replica.operations;
  return {
    async members(timeout) {
      const view = await admin.send(node.status.leader, { kind: "view" }, Math.min(timeout, STATUS_TIMEOUT_MS));
      if (view.role !== "LEADER") throw new NotLeaderError(view.leader);
      return membersOf(view);
    },
    async reconfigure(target, options) {
      try {
        const order = { kind: "reconfigure", target, options } as const;
        return (await admin.send(node.status.leader, order, options.timeout)).configurationIndex;
      } catch (error) {
        // The leader drops its connection to a removed member, and the response with it.
        if (replica.isRemoved && target.every((member) => member.id !== id)) return node.configuration().index;
        throw error;
      }
    },
    async transfer(to, timeout) {
      const { leader, term } = await admin.send(node.status.leader, { kind: "transfer", to, term: node.term }, timeout);
      return { leader, term };
    },
  };
}

function membersOf(view: MemberView) {
  return membersIn(view, { index: view.configurationIndex, joint: view.joint, pending: view.changePending });
}

async function status(
  { operations }: RunningReplica,
  id: number,
  { target }: RequestContext,
): Promise<BufferedResponse> {
  expectParameters(target.query, []);
  const { admin, machine, parts } = operations;
  const view = await admin.send(id, { kind: "view" }, STATUS_TIMEOUT_MS).catch((error: unknown) => {
    if (!(error instanceof RaftError)) throw error;
    if (error.definite) throw new HttpError(501, "not implemented", error.message, true);
    throw new HttpError(504, "unreachable member", error.message, true);
  });
  const { identity } = parts.record;
  return jsonResponse(200, {
    ...view,
    machine: machine.name,
    cluster: formatCluster(parts.cluster ?? clusterOf(machine)),
    identity: identity === NO_IDENTITY ? undefined : formatCluster(identity),
    members: membersOf(view).members,
  });
}

async function resync({ operations }: RunningReplica, context: RequestContext): Promise<BufferedResponse> {
  const [{ force = false, from, strict = false }] = await readJson(context, resyncSchema);
  expectParameters(context.target.query, []);
  try {
    const { differing, number } = await refusing(() =>
      operations.resync(from, context.deadline - SYSTEM_RUNTIME.now(), { refusesMinority: !force, isStrict: strict }),
    );
    return jsonResponse(200, { from, number, differing });
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    if (error.definite) throw new HttpError(501, "not implemented", error.message, true);
    throw outcomeUnknown(error.message, "send it again");
  }
}

async function backup({ operations }: RunningReplica, context: RequestContext): Promise<BufferedResponse> {
  expectParameters(context.target.query, []);
  const timeout = context.deadline - SYSTEM_RUNTIME.now();
  const send: BackupSink<BufferedResponse> = (info, pieces) =>
    wantsStream(context)
      ? sendBackup(context, info, pieces)
      : sendBackup(context, { ...info, bytes: fileBytes(info.bytes) }, backupFilePieces(info, pieces));
  try {
    return await refusing(() => operations.backup(send, { timeout }));
  } catch (error) {
    if (error instanceof NotAppliedError)
      throw new ClusterError("no leader", "no leader has confirmed that this member is up to date");
    throw error instanceof CorruptError ? new ClusterError("no state", error.message) : error;
  }
}
