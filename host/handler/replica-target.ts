/** A replica as the target of calls over HTTP. */

import { kindOf } from "../base/checks.js";
import { clientBytesFor, MemoryBudget } from "../base/memory-budget.js";
import { heapLimitBytes, processMemoryBytes } from "../base/system.js";
import { checkData, encodeData } from "../machine/codec.js";
import { validateCaller } from "../machine/inputs.js";
import { encodeBase64 } from "../machine/json.js";
import { TICKET } from "../replica/calls/commands.js";
import { DELIVERY, Delivery } from "../replica/calls/delivery.js";
import { Events } from "../replica/events.js";
import { RunningReplica } from "../replica/replica.js";
import { fingerprintOf } from "../replica/state/callers.js";
import type { Body, CallTarget } from "./call-target.js";

/** The share of the heap that clients may hold. A result also exists as a value and as a text while it is encoded. */
const HEAP_SHARE = 1 / 4;

const budgets = new WeakMap<RunningReplica, MemoryBudget>();

/** Throws a TypeError unless the first argument of the function `subject` is a running replica. */
export function expectReplica(subject: string, replica: unknown): asserts replica is RunningReplica {
  if (replica instanceof RunningReplica) return;
  // A replica or a member among boards has a class. A mock, or the replica of a simulated program, is a plain object.
  const isOfOtherCopy = "operations" in Object(replica) && "stop" in Object(Object.getPrototypeOf(replica));
  const problem = isOfOtherCopy
    ? "comes from another copy of metalraft: install and bundle only one copy"
    : `is ${kindOf(replica)}: give the result of await startReplica()`;
  throw new TypeError(`the first argument of ${subject} ${problem}`);
}

export function replicaTarget(replica: RunningReplica): CallTarget {
  const { calls, commands, queries } = replica;
  const { events = new Events(), runtime } = replica.operations.parts;
  const budget = budgets.get(replica) ?? newClientBudget();
  budgets.set(replica, budget);
  const hasCallers = replica.operations.machine.caller !== undefined;
  const withCaller = <Options>(options: Options, caller: unknown) => (hasCallers ? { caller, ...options } : options);
  return {
    commandNames: Object.keys(commands),
    queryNames: Object.keys(queries),
    belongsToOutbox(kind, name) {
      const { byQuery } = replica.outboxes;
      if (kind === "query") return byQuery.has(name);
      return [...byQuery.values()].some(({ settings }) => name === settings.done || name === settings.failed);
    },
    maxInputBytes: replica.node.maxCommandBytes,
    get isReady() {
      return replica.isReady;
    },
    get isStopping() {
      return replica.operations.hasStopped;
    },
    runtime,
    budget,
    command(name, input, { caller, encode, key, recipient, signal, ticket, timeout }) {
      const delivery = new Delivery(recipient, encode, recipient.isGone);
      const options = { key, signal, timeout, [TICKET]: ticket, [DELIVERY]: delivery };
      return named(commands, name)(input, withCaller(options, caller)) as Promise<Body>;
    },
    query(name, input, { caller, consistency, encode, recipient, timeout }) {
      const options = { consistency, timeout, [DELIVERY]: new Delivery(recipient, encode, recipient.isGone) };
      return named(queries, name)(input, withCaller(options, caller)) as Promise<Body>;
    },
    watch: (name, input, { caller, consistency, onSlow, signal, timeout }) =>
      calls.watches.results(name, input, withCaller({ consistency, signal, timeout }, caller), budget, onSlow),
    confirm: (name, options) => calls.confirm(name, options),
    openSession: (session, options) => calls.openSession(session, options),
    async callerIdOf(given) {
      const caller = hasCallers ? await validateCaller(replica.operations.machine, given) : given;
      checkData(caller, "authorize", "caller");
      return encodeBase64(fingerprintOf(encodeData(caller)));
    },
    notice: (notice) => events.notice(notice),
  };
}

export function newClientBudget(): MemoryBudget {
  return new MemoryBudget(Math.min(clientBytesFor(processMemoryBytes()), Math.floor(heapLimitBytes() * HEAP_SHARE)));
}

/** Looks up a call by a name that the protocol has already checked. */
function named<Call>(calls: Readonly<Record<string, Call>>, name: string): Call {
  return calls[name] as Call;
}
