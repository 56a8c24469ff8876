/** Runs a function of a machine in a member's environment. */

import type { CommandContext, Machine, MaybePromise, QueryContext } from "../../../host/machine/machine.js";
import type { Pin } from "../../../host/machine/pin.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Arguments, type Call, copyValue } from "../calls.js";
import { andThen, settle } from "../maybe-async.js";
import { type Environment, within, withinAsync } from "./environment.js";
import { unlessHanging } from "./hangs.js";
import { Heartbeat } from "./heartbeat.js";
import { attemptedRequests } from "./requests.js";
import { isConnection, overrideFunctions, setRowOrder } from "./sqlite.js";

type Handler = (state: unknown, input: unknown, context?: CommandContext | QueryContext) => unknown;

export function handlersOf(machine: Machine, kind: Call["kind"]): Readonly<Record<string, Handler>> {
  return (kind === "command" ? machine.commands : machine.queries) as Record<string, Handler>;
}

function isAsync(code: object): boolean {
  return Symbol.toStringTag in code && code[Symbol.toStringTag] === "AsyncFunction";
}

/** Chooses the cheapest way to run a function in an environment. Any function of a durable machine may await. */
export function enterFor({ isDurable }: Machine, code: object): typeof within {
  return isDurable === true || isAsync(code) ? withinAsync : within;
}

/** Runs code with a pin, if the machine is that of a bundle. */
export function runPinned<Result>({ withPin }: Machine, pin: Pin | undefined, code: () => Result): Result {
  return withPin === undefined || pin === undefined ? code() : withPin(pin, code);
}

/** Runs code that calls `handler`. If it tries to send a request, that is its outcome. */
function runIn(
  machine: Machine,
  environment: Environment,
  name: string,
  code: () => unknown,
  handler: object = code,
): MaybePromise<Outcome> {
  const run = () => enterFor(machine, handler)(environment, () => runPinned(machine, environment.pin, code));
  return settle(
    () => unlessHanging(name, run()),
    (outcome) => {
      const error = attemptedRequests.get(environment);
      return error === undefined ? outcome : { error };
    },
  );
}

/**
 * Calls a handler with the state as a replica gives it. A replica also undoes the writes of a query that returns. Here
 * they stay, so that the checks find them.
 * @param onWrites gets the checksum of the writes of a handler that has had views, and has returned
 */
export function withState<Result>(
  machine: Machine,
  state: unknown,
  call: (state: unknown) => Result,
  onWrites?: (checksum: number) => void,
): Result {
  const { isAtomic, undoLog } = machine;
  if (undoLog === undefined) return call(state);
  if (isAtomic !== true) return undoLog.bypass(() => call(state));
  const change = undoLog.change(state, call, (result) => result as Result);
  if ("error" in change) throw change.error;
  onWrites?.(change.checksum);
  return change.value;
}

/** Runs a machine's command or query in an environment. It gets copies of its arguments; the outcome is no copy. */
export function invoke(
  machine: Machine,
  { kind, name }: Pick<Call, "kind" | "name">,
  environment: Environment,
  state: unknown,
  { caller, input }: Arguments,
  context: CommandContext | undefined,
  onWrites?: (checksum: number) => void,
): MaybePromise<Outcome> {
  Heartbeat.own?.noteCall(kind, name);
  const handlers = handlersOf(machine, kind);
  const handler = handlers[name] as Handler;
  const third = machine.caller === undefined ? context : { ...context, caller: copyValue(caller) };
  const own = copyValue(input);
  const call = (view: unknown) => handler.call(handlers, view, own, third);
  const db = isConnection(state) ? state : undefined;
  if (db !== undefined) overrideFunctions(db, environment.pin);
  const resetRowOrder = db && setRowOrder(db, environment);
  return andThen(
    runIn(machine, environment, name, () => withState(machine, state, call, onWrites), handler),
    (outcome) => {
      resetRowOrder?.();
      return outcome;
    },
  );
}

/** Runs `initial` or `migrate`. Rows keep their usual order, because a migration that rebuilds a table copies it in that order. */
export function invokeSetup(machine: Machine, environment: Environment, state: unknown, setup: () => unknown): unknown {
  if (isConnection(state)) overrideFunctions(state, environment.pin);
  return andThen(runIn(machine, environment, "initial or migrate", setup), (outcome) => {
    if ("error" in outcome) throw outcome.error;
    return outcome.result;
  });
}
