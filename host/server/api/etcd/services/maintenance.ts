/** etcd's service "Maintenance": status, alarms, hashes, snapshots and leadership transfer. */

import { TRANSFER_PATH } from "../../../../client/admin-body.js";
import type { Administration } from "../../../../port/cluster/administration.js";
import { ClusterError } from "../../../../port/cluster/cluster-error.js";
import type { BackupSource } from "../../../cluster/backup-source.js";
import { implement, type Method } from "../../../grpc/method.js";
import { Code, RpcError } from "../../../grpc/status.js";
import { etcdError } from "../errors.js";
import { AlarmType, DowngradeAction, MaintenanceService } from "../messages.js";
import { ETCD_CLUSTER_VERSION, ETCD_VERSION } from "../version.js";
import type { Context } from "./context.js";
import { nonNegative } from "./requests.js";
import { snapshot } from "./snapshot.js";

const MINOR_RELEASE = ETCD_CLUSTER_VERSION.replace(/\.\d+$/, "");
/** The format of the etcd version in a downgrade request. */
const RELEASE = /^\d+\.\d+(\.\d+)?$/;

export interface MaintenanceOptions {
  /** Undefined for a store without members. */
  readonly administration?: Administration | undefined;
  /** Undefined for a store that has no backups. */
  readonly backups?: BackupSource | undefined;
}

export function maintenanceMethods(context: Context, { administration, backups }: MaintenanceOptions): Method[] {
  const { store } = context;
  const header = () => context.header(store.status().header);
  return implement(MaintenanceService, {
    /** Lists the active alarms. An alarm ends when its cause does, so nobody has to disarm it. */
    Alarm: async () => {
      const { member } = store.status().header;
      const isFull = store.checkSpace() !== undefined;
      const full = isFull ? [{ memberID: BigInt(member), alarm: AlarmType.NOSPACE }] : [];
      const corrupt = store.corruptMembers().map((id) => ({ memberID: BigInt(id), alarm: AlarmType.CORRUPT }));
      return { header: header(), alarms: [...full, ...corrupt] };
    },
    Status: async () => {
      const { appliedIndex, committedIndex, isLearner, leader, quotaBytes, sizeBytes, sizeInUseBytes } = store.status();
      const response = header();
      return {
        header: response,
        version: ETCD_VERSION,
        storageVersion: ETCD_CLUSTER_VERSION,
        // Clients divide by it.
        dbSize: Math.max(1, sizeBytes),
        dbSizeInUse: sizeInUseBytes,
        dbSizeQuota: quotaBytes,
        leader: BigInt(leader),
        raftIndex: committedIndex,
        raftAppliedIndex: appliedIndex,
        raftTerm: response.raftTerm,
        isLearner,
        errors: [
          ...(leader === 0 ? ["etcdserver: no leader"] : []),
          ...(store.checkSpace() === undefined ? [] : [`memberID:${response.memberId} alarm:NOSPACE `]),
          ...store.corruptMembers().map((id) => `memberID:${id} alarm:CORRUPT `),
        ],
        downgradeInfo: {},
      };
    },
    /** Does nothing: memory is released as it becomes free. */
    Defragment: async () => ({ header: header() }),
    Hash: async () => {
      const { hash, header: at } = await store.hash();
      return { header: context.header(at), hash };
    },
    HashKV: async ({ revision }) => {
      const { compactRevision, hash, hashRevision, header: at } = await store.hash(nonNegative(revision));
      return { header: context.header(at), hash, compactRevision, hashRevision };
    },
    Snapshot: (_, call) => {
      if (backups === undefined) throw new RpcError(Code.UNIMPLEMENTED, "this store has no backups");
      return snapshot(context, backups, call);
    },
    /** No downgrade is possible: this server implements no earlier release of etcd's API. */
    Downgrade: async ({ action, version }) => {
      // etcd says the same if there is nothing to cancel.
      if (action === DowngradeAction.CANCEL) return { header: header(), version: MINOR_RELEASE };
      const problem = RELEASE.test(version)
        ? "invalid downgrade target version"
        : "wrong downgrade target version format";
      throw etcdError(Code.INVALID_ARGUMENT, problem);
    },
    MoveLeader: async ({ targetID }, call) => {
      if (administration === undefined) throw new RpcError(Code.UNIMPLEMENTED, "this store has no members");
      if (targetID === 0n || targetID >= 2 ** 32) throw badTransferee();
      const to = Number(targetID);
      const asked = context.asked(call, "POST", TRANSFER_PATH, { to });
      await administration.transfer(asked, to).catch((error: unknown) => {
        throw error instanceof ClusterError && error.code === "unknown node" ? badTransferee() : error;
      });
      return { header: header() };
    },
  });
}

function badTransferee(): RpcError {
  return etcdError(Code.FAILED_PRECONDITION, "bad leader transferee");
}
