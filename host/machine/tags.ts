/**
 * Tags say which live queries a command may have changed. A replica reruns queries by them, and `simulate` checks them. Whatever is unknown
 * counts as "everything", so only a wrong list can leave a live query out of date.
 */

import { kindOf } from "../base/checks.js";
import { isError } from "../base/realms.js";
import { handlerOf, isPromise, type Machine } from "./machine.js";

export type CallTags = readonly string[] | "everything";

type TaggedMachine = Pick<Machine, "isAtomic" | "tags">;

/** A call whose tags are needed. The tag function gets these values themselves, so they must be copies. */
export interface TaggedCall {
  readonly name: string;
  /** The call's input, as its schema has returned it. */
  readonly input: unknown;
  readonly caller?: unknown;
  /** The result or the error of a command; undefined for a query. */
  readonly outcome?: { readonly result: unknown } | { readonly error: unknown };
}

/**
 * The tags of a query, or of a command that has run.
 * @param machine the version whose handler runs the call
 * @param onError called if the tag function throws, or returns no list of strings
 */
export function tagsOf(machine: TaggedMachine, call: TaggedCall, onError?: (error: unknown) => void): CallTags {
  const { caller, input, name, outcome } = call;
  const tagFunction = machine.tags && handlerOf(machine.tags, name);
  if (tagFunction === undefined) return "everything";
  if (outcome !== undefined && "error" in outcome) return isUndone(machine, outcome.error) ? [] : "everything";
  try {
    return checkTags(tagFunction.call(machine.tags, input, { caller, result: outcome?.result }));
  } catch (error) {
    onError?.(error);
    return "everything";
  }
}

/** Whether a failed command was undone. One whose result is not plain data fails after it has taken effect. */
function isUndone({ isAtomic }: TaggedMachine, error: unknown): boolean {
  return isAtomic === true && !(isError(error) && error.name === "DataError");
}

function checkTags(tags: unknown): string[] {
  if (isPromise(tags)) {
    tags.then(undefined, () => undefined);
    throw new TypeError("it is async: return an array of strings");
  }
  if (!Array.isArray(tags)) throw new TypeError(`it returned ${kindOf(tags)}: return an array of strings`);
  return Array.from(tags, (tag: unknown) => {
    if (typeof tag === "string") return tag;
    throw new TypeError(`one of its tags is ${kindOf(tag)}: return an array of strings`);
  });
}
