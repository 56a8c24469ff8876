/** A replica as the target of calls over HTTP. */

import { kindOf } from "../base/checks.js";
import { clientBytesFor, MemoryBudget } from "../base/memory-budget.js";
import { heapLimitBytes, processMemoryBytes } from "../base/system.js";
import { TICKET } from "../replica/calls/commands.js";
import { Events } from "../replica/events.js";
import { RunningReplica } from "../replica/replica.js";
import type { CallTarget } from "./call-target.js";

/** The share of the heap that clients may hold. A result also exists as a value and as a text while it is encoded. */
const HEAP_SHARE = 1 / 4;

const budgets = new WeakMap<RunningReplica, MemoryBudget>();

/** @throws {TypeError} */
export function expectReplica(subject: string, replica: unknown): asserts replica is RunningReplica {
  if (replica instanceof RunningReplica) return;
  throw new TypeError(
    `the first argument of ${subject} is ${kindOf(replica)}: give the result of await startReplica()`,
  );
}

export function replicaTarget(replica: RunningReplica): CallTarget {
  const { calls, commands, queries } = replica;
  const { events = new Events(), runtime } = replica.operations.parts;
  const budget = budgets.get(replica) ?? newBudget();
  budgets.set(replica, budget);
  return {
    commandNames: Object.keys(commands),
    queryNames: Object.keys(queries),
    maxInputBytes: replica.node.maxCommandBytes,
    get isReady() {
      return replica.isReady;
    },
    runtime,
    budget,
    command: (name, input, { encode, key, ticket, timeout }) =>
      named(commands, name)(input, { key, timeout, ...(ticket && { [TICKET]: ticket }) }).then(encode),
    query: (name, input, { consistency, encode, timeout }) =>
      named(queries, name)(input, { consistency, timeout }).then(encode),
    watch: (name, input, { consistency, signal, timeout }) =>
      calls.watches.results(name, input, { consistency, signal, timeout }),
    confirm: (name, options) => calls.confirm(name, options),
    openSession: (session, options) => calls.openSession(session, options),
    notice: (notice) => events.notice(notice),
  };
}

function newBudget(): MemoryBudget {
  return new MemoryBudget(Math.min(clientBytesFor(processMemoryBytes()), Math.floor(heapLimitBytes() * HEAP_SHARE)));
}

/** The protocol has checked the name. */
function named<Call>(calls: Readonly<Record<string, Call>>, name: string): Call {
  return calls[name] as Call;
}
