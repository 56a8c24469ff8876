/** Groups the refusals of a command by their reason. This runs for every refused call, so it avoids `inspect`. */

import { isError } from "../../host/base/realms.js";
import type { Outcome } from "../../host/replica/state/outcome.js";
import type { Call } from "./calls.js";
import { isObject } from "./checks/difference.js";

const MAX_REASONS = 20;
const MAX_LENGTH = 120;
const OTHER_REASONS = "other reasons";
const REASON_FIELDS = ["reason", "error", "message", "code"];
const WORD_WITH_DIGITS = /[\w-]*\d(?:[.:]?[\w-])*/g;

/** A refusal's reason without its strings and numbers, so that calls share it: "throws Error: room … is full". */
export function reasonOfRefusal({ caller, input }: Call, outcome: Outcome): string {
  const [verb, value] = "error" in outcome ? ["throws", outcome.error] : ["returns", outcome.result];
  let text = textOf(value);
  for (const given of stringsIn([input, caller])) {
    const isWhole = (at: number) => !/\w/.test(text.charAt(at - 1) + text.charAt(at + given.length));
    // "a" is a frequent input, but also a frequent word.
    if (given.trim() !== "" && given !== "a" && text.includes(given))
      text = text.replaceAll(given, (found, at: number) => (isWhole(at) ? "…" : found));
  }
  return `${verb} ${text.slice(0, MAX_LENGTH).replace(WORD_WITH_DIGITS, "…")}`;
}

export function countReason(reasons: Record<string, number>, reason: string, count = 1): void {
  const key = reason in reasons || Object.keys(reasons).length < MAX_REASONS ? reason : OTHER_REASONS;
  reasons[key] = (reasons[key] ?? 0) + count;
}

function textOf(value: unknown): string {
  if (!isObject(value) || isError(value)) return String(value);
  const field = REASON_FIELDS.find((name) => Reflect.get(value, name));
  return field === undefined ? "an object without a reason" : `{ ${field}: ${textOf(Reflect.get(value, field))} }`;
}

function stringsIn(value: unknown, strings: string[] = []): string[] {
  if (typeof value === "string") strings.push(value);
  else if (isObject(value) && !ArrayBuffer.isView(value))
    for (const part of Object.values(value)) stringsIn(part, strings);
  return strings;
}
