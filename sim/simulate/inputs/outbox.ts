/** Inputs for the three handlers of an outbox. Only `replica.outbox` calls them, so they seldom have schemas. */

import type { Machine } from "../../../host/machine/machine.js";
import type { Random } from "../../base/random.js";
import type { Past } from "../api.js";
import { fieldsOfInput } from "./parameters.js";

type Generator = (random: Random, ...past: Past[]) => unknown;

/**
 * Recognizes an outbox's handlers by the fields that they take: `{ now, limit }`, `{ id }` and `{ id, error }`.
 * @param open the names of the calls that have no other source of inputs
 * @returns their generators; none if more commands fit than an outbox has
 */
export function outboxGenerators({ commands, queries }: Machine, open: readonly string[]): [string, Generator][] {
  const taking = (handlers: Readonly<Record<string, CallableFunction>>, known: readonly string[]) =>
    open.filter((name) => {
      const fields = Object.hasOwn(handlers, name) ? fieldsOfInput(handlers[name] as CallableFunction) : [];
      return fields.length > 0 && fields.every((field) => known.includes(field));
    });
  const [pending, finishing] = [taking(queries, ["now", "limit"]), taking(commands, ["id", "error"])];
  if (finishing.length > 2 * pending.length) return [];
  const list: Generator = (random, past) => ({ now: past?.now, limit: random.between(1, 10) });
  const finish: Generator = (random, past) => {
    const items: unknown = past?.result(random.pick(pending));
    // Both commands may also run for an item that is gone.
    const item = Array.isArray(items) && items.length > 0 ? random.pick(items) : undefined;
    return { id: item?.id ?? 0, error: "the receiver is down" };
  };
  return [
    ...pending.map((name): [string, Generator] => [name, list]),
    ...finishing.map((name): [string, Generator] => [name, finish]),
  ];
}
