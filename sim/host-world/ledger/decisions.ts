/**
 * Checks decisions of a member at the moment that it takes them. A wrong one does harm only if a rare fault follows at
 * once, so the oracle would seldom see it.
 */

import { FieldReader } from "../../../host/base/bytes.js";
import { isBytes } from "../../../host/base/checks.js";
import { decodeData } from "../../../host/machine/codec.js";
import type { Facts } from "../../../host/member/directory/replica-record.js";
import type { Poll } from "../../../host/replica/cluster/peer-status.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { NO_CODE } from "../../../host/replica/state/bundles.js";
import { decodeEntry, isActivation } from "../../../host/replica/state/entry.js";
import type { Activation, MachineVersion } from "../../../host/replica/state/versions.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { before } from "./before.js";

export type Violate = (deed: string) => void;

/** Checks the decisions of one process. Call this before its replica starts. */
export function watchDecisions(replica: RunningReplica, violate: Violate): void {
  watchActivations(replica, violate);
  watchHealing(replica, violate);
  watchForwarding(replica, violate);
  if (replica.id % 2 === 0) repeatPieces(replica);
}

/** Asks for each piece of a state twice, as a receiver does whose response is lost. Both must get the same piece. */
function repeatPieces({ node: { requests } }: RunningReplica): void {
  const handle = requests.handle.bind(requests);
  requests.handle = (kind, handler) => {
    const twice: typeof handler = (request, from) => {
      Promise.resolve(handler(request, from)).catch(() => undefined);
      return handler(request, from);
    };
    handle(kind, kind === RequestKind.STATE ? twice : handler);
  };
}

/**
 * A leader activates only what each member has named in its latest status. Creating a cluster needs only a majority.
 */
function watchActivations(replica: RunningReplica, violate: Violate): void {
  const { node, operations } = replica;
  const releases = watchReleases(replica);
  before(node, "propose", (entry: Uint8Array) => {
    if (!isActivation(entry) || replica.version === 0 || operations.activeBundle === NO_CODE) return;
    const { bundle, commands, version } = decodeData(decodeEntry(entry).body) as Activation;
    const isWithdrawal = bundle === undefined && version === replica.version && !commands.includes("added");
    const isEnough = (own: MachineVersion | undefined) => {
      if (bundle !== undefined || own === undefined) return own !== undefined && own.bundle === bundle;
      return (
        own.version > version || (own.version === version && commands.every((name) => own.commands.includes(name)))
      );
    };
    const lacking = node.members().find(({ id }) => id !== replica.id && !isEnough(releases.get(id)));
    if (lacking && !isWithdrawal) violate(`activates a release, though member ${lacking.id} is silent or lacks it`);
  });
}

/** By peer, the release in the latest status that a process has received, unless a later poll got no response. */
function watchReleases({ node: { requests } }: RunningReplica): ReadonlyMap<number, MachineVersion> {
  const releases = new Map<number, MachineVersion>();
  const note = (bytes: Uint8Array, peer: number) => releases.set(peer, (decodeData(bytes) as Poll).status.release);
  const [handle, request] = [requests.handle.bind(requests), requests.request.bind(requests)];
  requests.handle = (kind, handler) =>
    handle(kind, (bytes, from) => {
      if (kind === RequestKind.PROGRAM) note(bytes, from);
      return handler(bytes, from);
    });
  requests.request = (peer, kind, ...rest) => {
    const [known, response] = [releases.get(peer), request(peer, kind, ...rest)];
    const forget = () => releases.get(peer) === known && releases.delete(peer);
    if (kind === RequestKind.PROGRAM) response.then((bytes) => note(bytes, peer), forget);
    return response;
  };
  return releases;
}

/** A member's record calls its state wrong for as long as a start would load a snapshot of that state. */
function watchHealing({ node, operations }: RunningReplica, violate: Violate): void {
  const { record } = operations.parts;
  before(record, "update", (change: Partial<Facts>) => {
    const { hasWrongState, wrongUpTo = 0 } = { ...record.facts, ...change };
    if (record.facts.hasWrongState && !hasWrongState && node.status.snapshotIndex < wrongUpTo)
      violate("records that it has healed before it has a snapshot of the new state");
  });
}

/** A leader takes no entries that were forwarded in an earlier term. Each term gets a late copy of such a request. */
function watchForwarding({ node }: RunningReplica, violate: Violate): void {
  const handle = node.requests.handle.bind(node.requests);
  let last: { readonly request: Uint8Array; readonly from: number; readonly term: number } | undefined;
  node.requests.handle = (kind, handler) => {
    const receive: typeof handler = (request, from) => {
      const late = last !== undefined && last.term < node.term ? handler(last.request, last.from) : undefined;
      if (isBytes(late) && new FieldReader(late).u32() > 0)
        violate(`takes entries of term ${last?.term} in term ${node.term}`);
      last = { request: new Uint8Array(request), from, term: new FieldReader(request).u64() };
      return handler(request, from);
    };
    handle(kind, kind === RequestKind.FORWARD ? receive : handler);
  };
}
