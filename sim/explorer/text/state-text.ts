/** The contents of a node's state machine, derived from its log. */

import { EntryKind } from "../../../host/core/abi.js";
import { EMPTY_LOG } from "../../base/log-tree.js";
import type { Branch } from "../branch.js";
import { entryText } from "./entry-text.js";

/** The maximum number of entries that are searched for values, newest first. */
const MAX_ENTRIES = 400;
/** The maximum number of keys that are shown. */
const MAX_KEYS = 16;

/** The newest values of keys: of the log that ends in an entry, as far as it is applied. */
export function stateOf(
  { settings, world: { tree } }: Branch,
  tip: number,
  applied: number,
): (readonly [string, string])[] {
  const values = new Map<string, string>();
  let entry = tip;
  while (entry !== EMPTY_LOG && tree.index(entry) > applied) entry = tree.parent(entry);
  for (let looked = 0; entry !== EMPTY_LOG && looked < MAX_ENTRIES && values.size < MAX_KEYS; looked++) {
    if (tree.kind(entry) === EntryKind.NORMAL) {
      const text = entryText(tree, entry, settings.sessions);
      const [key, ...value] = text.split("=");
      if (key !== undefined && value.length > 0 && !values.has(key)) values.set(key, value.join("="));
    }
    entry = tree.parent(entry);
  }
  return [...values].sort(([a], [b]) => (a < b ? -1 : 1));
}
