/** Error messages for JSON bodies that fail their schema. */

import * as v from "#included/valibot";

type Issue = v.BaseIssue<unknown>;

/** The path and the reason of a schema error. */
export function describeIssue(issue: Issue): string {
  const wrong = wrongValueIn(issue);
  const path = [issue, ...(wrong === undefined ? [] : [wrong])].flatMap((one) => v.getDotPath(one) ?? []).join(".");
  const message = messageOf(wrong ?? issue);
  return path === "" ? message : `${path}: ${message}`;
}

/** For a union, the issue of the form that fits except for a value. That says more than a list of all forms. */
function wrongValueIn({ issues, type }: Issue): Issue | undefined {
  return type === "union" ? issues?.find(({ kind }) => kind === "validation") : undefined;
}

function messageOf({ expected, message, received, type }: Issue): string {
  if (type !== "strict_object") return message;
  if (expected === "never") return "there is no such field";
  return received === "undefined" ? "this field is missing" : message;
}
