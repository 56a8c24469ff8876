/** Runs a function of a machine in a member's environment. */

import type { CommandContext, Machine, MaybePromise, QueryContext } from "../../../host/machine/machine.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Arguments, type Call, copyValue } from "../calls.js";
import { settle } from "../maybe-async.js";
import { type Environment, within, withinAsync } from "./environment.js";
import { unlessHanging } from "./hangs.js";
import { Heartbeat } from "./heartbeat.js";
import { isConnection, overrideFunctions, setRowOrder } from "./sqlite.js";

type Handler = (state: unknown, input: unknown, context?: CommandContext | QueryContext) => unknown;

export function handlersOf(machine: Machine, kind: Call["kind"]): Readonly<Record<string, Handler>> {
  return (kind === "command" ? machine.commands : machine.queries) as Record<string, Handler>;
}

export function isAsync(code: object): boolean {
  return Symbol.toStringTag in code && code[Symbol.toStringTag] === "AsyncFunction";
}

/** Chooses the cheapest way to run a function in an environment: `withinAsync` only if it is async. */
export function enterFor(code: object): typeof within {
  return isAsync(code) ? withinAsync : within;
}

/** Runs a machine's command or query in an environment. It gets copies of its arguments; the outcome is no copy. */
export function invoke(
  machine: Machine,
  { kind, name }: Pick<Call, "kind" | "name">,
  environment: Environment,
  state: unknown,
  { caller, input }: Arguments,
  context: CommandContext | undefined,
): MaybePromise<Outcome> {
  Heartbeat.own?.noteCall(kind, name);
  const handlers = handlersOf(machine, kind);
  const handler = handlers[name] as Handler;
  const third = machine.caller === undefined ? context : { ...context, caller: copyValue(caller) };
  const args: Parameters<Handler> = [state, copyValue(input), third];
  const db = isConnection(state) ? state : undefined;
  if (db !== undefined) overrideFunctions(db, environment.pin);
  const resetRowOrder = db && setRowOrder(db, environment);
  return settle(
    () =>
      unlessHanging(
        name,
        enterFor(handler)(environment, () => handler.apply(handlers, args)),
      ),
    (outcome) => {
      resetRowOrder?.();
      return outcome;
    },
  );
}

/** Runs `initial` or `migrate`. Rows keep their usual order, because a migration that rebuilds a table copies it in that order. */
export function invokeSetup<Result>(environment: Environment, state: unknown, setup: () => Result): Result {
  if (isConnection(state)) overrideFunctions(state, environment.pin);
  return unlessHanging("initial or migrate", within(environment, setup));
}
