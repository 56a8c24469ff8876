/**
 * Checks decisions of a member at the moment that it takes them. A wrong one does harm only if a rare fault follows at
 * once, so the oracle would seldom see it.
 */

import { FieldReader } from "../../../host/base/bytes.js";
import { decodeData } from "../../../host/machine/codec.js";
import type { Facts } from "../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { NO_CODE } from "../../../host/replica/state/bundles.js";
import { decodeEntry, isActivation } from "../../../host/replica/state/entry.js";
import type { Activation } from "../../../host/replica/state/versions.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { digestOf, type LedgerCode } from "./machine.js";
import { before } from "./steps.js";

interface DecisionContext {
  /** The programs with which a member has been started so far. */
  releasesOf(member: number): readonly LedgerCode[];
  violate(deed: string): void;
}

/** Checks the decisions of one process. Call this before its replica starts. */
export function watchDecisions(replica: RunningReplica, context: DecisionContext): void {
  watchActivations(replica, context);
  watchHealing(replica, context);
  watchForwarding(replica, context);
}

/** A leader activates only a release that every member has had. A founding needs only a majority. */
function watchActivations(replica: RunningReplica, { releasesOf, violate }: DecisionContext): void {
  const { node, operations } = replica;
  before(node, "propose", (entry: Uint8Array) => {
    if (!isActivation(entry) || replica.version === 0 || operations.activeBundle === NO_CODE) return;
    const { bundle, commands, version } = decodeData(decodeEntry(entry).body) as Activation;
    const isEnough = (code: LedgerCode) => {
      if (bundle !== undefined) return digestOf(code) === bundle;
      return code.version > version || (code.version === version && (code.hasAdded || !commands.includes("added")));
    };
    const lacking = node.members().find(({ id }) => !releasesOf(id).some(isEnough));
    if (lacking !== undefined) violate(`activates a release that member ${lacking.id} has never had`);
  });
}

/** A member's record calls its state wrong for as long as a start would load a snapshot of that state. */
function watchHealing({ node, operations }: RunningReplica, { violate }: DecisionContext): void {
  const { record } = operations.parts;
  before(record, "update", (change: Partial<Facts>) => {
    const { hasWrongState, wrongUpTo = 0 } = { ...record.facts, ...change };
    if (record.facts.hasWrongState && !hasWrongState && node.status.snapshotIndex < wrongUpTo)
      violate("records that it has healed before it has a snapshot of the new state");
  });
}

/** A leader takes no entries that were forwarded in an earlier term. Each term gets a late copy of such a request. */
function watchForwarding({ node }: RunningReplica, { violate }: DecisionContext): void {
  const handle = node.requests.handle.bind(node.requests);
  let last: { readonly request: Uint8Array; readonly from: number; readonly term: number } | undefined;
  node.requests.handle = (kind, handler) => {
    const receive: typeof handler = (request, from) => {
      const late = last !== undefined && last.term < node.term ? handler(last.request, last.from) : undefined;
      if (late instanceof Uint8Array && new FieldReader(late).u32() > 0)
        violate(`takes entries of term ${last?.term} in term ${node.term}`);
      last = { request: new Uint8Array(request), from, term: new FieldReader(request).u64() };
      return handler(request, from);
    };
    handle(kind, kind === RequestKind.FORWARD ? receive : handler);
  };
}
