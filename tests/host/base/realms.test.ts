import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { codeOf } from "../../../host/base/fs-errors.js";
import { isError, isInstance } from "../../../host/base/realms.js";

it("recognizes built-in classes of another realm, and their subclasses", () => {
  const error = runInNewContext("Object.assign(new (class Late extends RangeError {})(), { code: 'ENOENT' })");
  expect([isError(error), isInstance(error, RangeError), isInstance(error, TypeError)]).toEqual([true, true, false]);
  expect(codeOf(error)).toBe("ENOENT");
  expect(isInstance(runInNewContext("Promise.resolve()"), Promise)).toBe(true);
});

it("is not misled by a class of the same name, a lookalike or a getter that throws", () => {
  expect(isInstance(new (class RuntimeError extends Error {})(), WebAssembly.RuntimeError)).toBe(false);
  const throwing = Object.create(Object.defineProperty({}, "constructor", { get: () => expect.unreachable() }));
  expect([{ name: "Error", message: "" }, throwing, "Error", null].filter(isError)).toEqual([]);
});
