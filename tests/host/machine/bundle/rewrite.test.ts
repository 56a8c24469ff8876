import { expect, it } from "vitest";
import { rewriteForPins } from "../../../../host/machine/bundle/rewrite.js";

it("names the way out for code that is too deep for the parser", () => {
  const code = `module.exports = () => {\nreturn Date.now()${" + term".repeat(100_000)};\n};`;
  expect(() => rewriteForPins(code)).toThrow(/too deeply.*--external/);
});
