/** The permissions that a store request requires. */

import type { RequiredPermission } from "../../kv/auth/authorize.js";
import type { KeySpace } from "../../kv/key-space.js";
import type { Leases } from "../../kv/leases.js";
import type { StoreRequest } from "../../kv/request.js";
import type { DeleteRangeRequest, PutRequest, TxnOperation, TxnRequest } from "../../kv/types.js";

export const LOGIN: RequiredPermission = { kind: "login" };
export const ROOT_ROLE: RequiredPermission = { kind: "root" };

/** The permission to read or write all keys of a lease. */
export function leaseKeysPermission(leases: Leases, lease: bigint, access: "read" | "write"): RequiredPermission {
  return { kind: "each", access, from: (key) => leases.keyFrom(lease, key) };
}

/** @param leases tells which keys a lease deletes when it ends */
export function requiredPermissions(
  asked: StoreRequest,
  { leases }: Pick<KeySpace, "leases">,
): readonly RequiredPermission[] {
  const writesAll = (lease: bigint) => leaseKeysPermission(leases, lease, "write");
  switch (asked.kind) {
    case "put":
      return permissionsForPut(asked.request);
    case "deleteRange":
      return permissionsForDelete(asked.request);
    case "txn":
      return permissionsForTxn(asked.request);
    case "grant":
      return [LOGIN];
    case "revoke":
      return [LOGIN, writesAll(asked.id)];
    default:
      return [ROOT_ROLE];
  }

  function permissionsForPut({ key, lease = 0n, prevKv }: PutRequest): RequiredPermission[] {
    // A caller that attaches a key to a lease may end the lease, and so delete all its keys.
    const attached = lease === 0n ? [] : [writesAll(lease)];
    return [{ kind: "write", key }, ...(prevKv === true ? [{ kind: "read", key } as const] : []), ...attached];
  }

  /** The permissions for both branches of a transaction, whichever is taken, and for its comparisons. */
  function permissionsForTxn({ compare, failure, success }: TxnRequest): RequiredPermission[] {
    const compared = compare.map(({ end, key }): RequiredPermission => ({ kind: "read", key, end }));
    return [...compared, ...[...success, ...failure].flatMap(permissionsForOperation)];
  }

  function permissionsForOperation(operation: TxnOperation): RequiredPermission[] {
    switch (operation.kind) {
      case "range":
        return [{ kind: "read", key: operation.request.key, end: operation.request.end }];
      case "put":
        return permissionsForPut(operation.request);
      case "deleteRange":
        return permissionsForDelete(operation.request);
      case "txn":
        return permissionsForTxn(operation.request);
    }
  }
}

function permissionsForDelete({ end, key, prevKv }: DeleteRangeRequest): RequiredPermission[] {
  return [{ kind: "write", key, end }, ...(prevKv === true ? [{ kind: "read", key, end } as const] : [])];
}
