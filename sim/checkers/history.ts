/**
 * Client histories: the requests of a replicated register's clients, their responses, and the order of these events.
 * The clients' driver records a history, and the linearizability checker verifies it.
 *
 * Time is the order of events: each event gets the next integer. An operation without a response is "unknown": it may
 * take effect at any time after its invocation, or never. "failed" is a promise that it never takes effect. A
 * recorder grows by one record per operation, so the run that it records limits its size.
 */

import * as v from "#included/valibot";
import { reasonOf } from "../../host/base/fs-errors.js";

/** The value of a key; null when it is absent. */
export type Value = string | null;

/** A client's request for one key. `cas` replaces the value if it is `expected`; either may be null, for absent. */
export type Call =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly argument: string }
  | { readonly kind: "delete" }
  | { readonly kind: "cas"; readonly argument: { readonly expected: Value; readonly value: Value } };

/** A client's result: the value for a read, whether a cas took effect, null for a write or a delete. */
export type Result = Value | boolean;

/** How a call ended. `returned` is the event number of the response; null when none came. */
export type Completion =
  | { readonly outcome: "ok"; readonly returned: number; readonly result: Result }
  | { readonly outcome: "failed" | "unknown"; readonly returned: number | null };

/** One client operation. `invoked` and `returned` are event numbers; `client` only says who requested it. */
export type Operation = Call & { readonly client: number; readonly key: string; readonly invoked: number } & Completion;

/** Identifies an operation that has begun, within its {@link History}. */
export type OperationHandle = number;

/** An impossible history: a damaged file, or an operation that contradicts itself. */
export class HistoryError extends Error {
  override readonly name = "HistoryError";
}

/**
 * Records operations as they begin and end, and numbers the events.
 * @example
 * const history = new History();
 * history.ok(history.begin(1, { kind: "write", key: "a", argument: "1" }));
 * history.ok(history.begin(2, { kind: "read", key: "a" }), "1");
 */
export class History {
  readonly #operations: Operation[] = [];
  readonly #open = new Set<OperationHandle>();
  #events = 0;

  /** The operations in order of invocation; those that have not returned are "unknown". */
  get operations(): readonly Operation[] {
    return this.#operations;
  }

  /** Records that a client begins an operation. */
  begin(client: number, call: Call & { readonly key: string }): OperationHandle {
    const handle = this.#operations.length;
    this.#operations.push({ ...call, client, invoked: this.#tick(), returned: null, outcome: "unknown" });
    this.#open.add(handle);
    return handle;
  }

  /** Records that an operation took effect, with this result. */
  ok(handle: OperationHandle, result: Result = null): void {
    this.#end(handle, { outcome: "ok", returned: this.#tick(), result });
  }

  /** Records that an operation did not take effect and never will. */
  failed(handle: OperationHandle): void {
    this.#end(handle, { outcome: "failed", returned: this.#tick() });
  }

  /** Records that the client gave up: the operation may have taken effect, may do so later, or never will. */
  unknown(handle: OperationHandle): void {
    this.#end(handle, { outcome: "unknown", returned: this.#tick() });
  }

  #tick(): number {
    this.#events += 1;
    return this.#events;
  }

  #end(handle: OperationHandle, completion: Completion): void {
    const operation = this.#operations[handle];
    if (operation === undefined || !this.#open.delete(handle)) {
      throw new HistoryError(`operation ${handle} is not open: it never began, or it has ended already`);
    }
    const ended: Operation = { ...operation, ...completion };
    assertConsistent(ended);
    this.#operations[handle] = ended;
  }
}

/**
 * Refuses an operation that contradicts itself.
 * @throws HistoryError when it returns before it begins, or its result is not one that its kind can have
 * @example
 * for (const operation of history.operations) assertConsistent(operation);
 */
export function assertConsistent(operation: Operation): void {
  const { invoked, returned } = operation;
  const where = () => `${operation.kind} of client ${operation.client} on key ${JSON.stringify(operation.key)}`;
  if (!Number.isFinite(invoked) || (returned !== null && !(Number.isFinite(returned) && returned >= invoked))) {
    throw new HistoryError(`${where()} is invoked at ${invoked} and returns at ${returned}: not an interval`);
  }
  if (operation.outcome !== "ok") return;
  const { result } = operation;
  const fits =
    operation.kind === "read"
      ? result === null || typeof result === "string"
      : operation.kind === "cas"
        ? typeof result === "boolean"
        : result === null;
  if (!fits) throw new HistoryError(`${where()} cannot have the result ${JSON.stringify(result)}`);
}

const valueSchema = v.nullable(v.string());
const callSchema = v.variant("kind", [
  v.object({ kind: v.literal("read") }),
  v.object({ kind: v.literal("write"), argument: v.string() }),
  v.object({ kind: v.literal("delete") }),
  v.object({ kind: v.literal("cas"), argument: v.object({ expected: valueSchema, value: valueSchema }) }),
]);
const completionSchema = v.variant("outcome", [
  v.object({ outcome: v.literal("ok"), returned: v.number(), result: v.union([valueSchema, v.boolean()]) }),
  v.object({ outcome: v.picklist(["failed", "unknown"]), returned: v.nullable(v.number()) }),
]);
const operationSchema = v.intersect([
  v.object({ client: v.number(), key: v.string(), invoked: v.number() }),
  callSchema,
  completionSchema,
]);

/**
 * Formats operations as one JSON object a line, in the order given. Every line ends in a newline.
 * @example
 * writeFileSync("history.jsonl", toJsonLines(history.operations));
 */
export function toJsonLines(operations: Iterable<Operation>): string {
  let text = "";
  for (const operation of operations) text += `${JSON.stringify(operation)}\n`;
  return text;
}

/**
 * Reads what {@link toJsonLines} wrote; empty lines are skipped.
 * @throws HistoryError naming the line that cannot be read
 * @example
 * const { verdict } = checkLinearizable(fromJsonLines(readFileSync("history.jsonl", "utf8")));
 */
export function fromJsonLines(text: string): Operation[] {
  const operations: Operation[] = [];
  for (const [number, line] of text.split("\n").entries()) {
    if (line.trim() === "") continue;
    operations.push(parseLine(line, number + 1));
  }
  return operations;
}

function parseLine(line: string, number: number): Operation {
  try {
    const operation: Operation = v.parse(operationSchema, JSON.parse(line));
    assertConsistent(operation);
    return operation;
  } catch (error) {
    const reason = reasonOf(error);
    throw new HistoryError(`line ${number} of the history cannot be read: ${reason}`, { cause: error });
  }
}
