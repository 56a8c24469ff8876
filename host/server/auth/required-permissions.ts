/** The permissions that a store request requires. */

import type { Need } from "../../kv/auth/authorize.js";
import type { KeySpace } from "../../kv/key-space.js";
import type { Leases } from "../../kv/leases.js";
import type { StoreRequest } from "../../kv/request.js";
import type { DeleteRangeRequest, PutRequest, TxnOperation, TxnRequest } from "../../kv/types.js";

export const LOGIN: Need = { kind: "login" };
export const ROOT_ROLE: Need = { kind: "root" };

/** To read or write all keys of a lease. */
export function needOfKeys(leases: Leases, lease: bigint, access: "read" | "write"): Need {
  return { kind: "each", access, from: (key) => leases.keyFrom(lease, key) };
}

/** @param leases which keys a lease deletes when it ends */
export function needsOf(asked: StoreRequest, { leases }: Pick<KeySpace, "leases">): readonly Need[] {
  const writesAll = (lease: bigint) => needOfKeys(leases, lease, "write");
  switch (asked.kind) {
    case "put":
      return needsOfPut(asked.request);
    case "deleteRange":
      return needsOfDelete(asked.request);
    case "txn":
      return needsOfTxn(asked.request);
    case "grant":
      return [LOGIN];
    case "revoke":
      return [LOGIN, writesAll(asked.id)];
    default:
      return [ROOT_ROLE];
  }

  function needsOfPut({ key, lease = 0n, prevKv }: PutRequest): Need[] {
    // Who attaches a key to a lease may end it, and so delete all that it has.
    const attached = lease === 0n ? [] : [writesAll(lease)];
    return [{ kind: "write", key }, ...(prevKv === true ? [{ kind: "read", key } as const] : []), ...attached];
  }

  /** Both branches: which of them is taken would tell what was compared. */
  function needsOfTxn({ compare, failure, success }: TxnRequest): Need[] {
    const compared = compare.map(({ end, key }): Need => ({ kind: "read", key, end }));
    return [...compared, ...[...success, ...failure].flatMap(needsOfOperation)];
  }

  function needsOfOperation(operation: TxnOperation): Need[] {
    switch (operation.kind) {
      case "range":
        return [{ kind: "read", key: operation.request.key, end: operation.request.end }];
      case "put":
        return needsOfPut(operation.request);
      case "deleteRange":
        return needsOfDelete(operation.request);
      case "txn":
        return needsOfTxn(operation.request);
    }
  }
}

function needsOfDelete({ end, key, prevKv }: DeleteRangeRequest): Need[] {
  return [{ kind: "write", key, end }, ...(prevKv === true ? [{ kind: "read", key, end } as const] : [])];
}
