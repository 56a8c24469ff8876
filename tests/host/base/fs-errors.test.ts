import { expect, test } from "vitest";
import { describeError, describeFileError } from "../../../host/base/fs-errors.js";

const wrap = (message: string, cause: unknown) => new Error(message, { cause });
const full = Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
const circle = new Error("again");
circle.cause = circle;

test.each([
  ["query failed: NOT NULL: copy.b", wrap("query failed", wrap("NOT NULL", "copy.b"))],
  ["outer (inner): root", wrap("outer (inner)", wrap("inner", new Error("root")))],
  ["fetch failed: refused", wrap("fetch failed", new AggregateError([new Error("refused")]))],
  [describeFileError("write", "log", full), wrap(describeFileError("write", "log", full), full)],
  ["again", circle],
  ["undefined", undefined],
  ["odd", Object.defineProperty(new Error("odd"), "cause", { get: () => JSON.parse("") })],
])("describes an error with its causes: %s", (text, error) => {
  expect(describeError(error)).toBe(text);
});

test("a long message leaves room for its cause", () => {
  expect(describeError(wrap("x".repeat(3e6), new Error("why")), 5)).toBe("xxxxx...: why");
});
