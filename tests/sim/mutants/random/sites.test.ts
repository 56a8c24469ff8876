/** Which random mutants a source has, and that their probes tell whether a run has reached them. */

import { expect, it } from "vitest";
import { withProbes } from "../../../../sim/mutants/random/coverage.js";
import { shuffled } from "../../../../sim/mutants/random/draw.js";
import { mutate, sitesOf } from "../../../../sim/mutants/random/sites.js";

const SOURCE = "if (n > 1) await f(); else throw new Error(n > 0 ? 'one' : 'none');";

function toTrue(text: string) {
  const column = SOURCE.indexOf(text);
  const location = { start: { line: 0, column }, end: { line: 0, column: column + text.length } };
  return { mutatorName: "ConditionalExpression", replacement: "true", location };
}

const SITES = sitesOf("a.ts", SOURCE, [toTrue("n > 1"), toTrue("n > 0")]);

it("a mutant changes a condition, removes a statement or drops an await, but leaves messages alone", () => {
  expect(SITES.map((site) => mutate(SOURCE, site).split(" else")[0])).toEqual([
    "if ((true)) await f();",
    "if (n > 1) ;",
    "if (n > 1) (f());",
  ]);
});

it("probes can be nested, and that of a condition knows the mutant's value", () => {
  expect(withProbes("a.ts", SOURCE, SITES).split(" else")[0]).toBe(
    "if ( reached(0, n > 1, (true))) { reached(1); (reached(2), await f()); }",
  );
});

it("the commit alone decides the order of the draw", () => {
  expect(shuffled(SITES.toReversed(), "a")).toEqual(shuffled(SITES, "a"));
  const firsts = [..."abcdefghijkl"].map((commit) => shuffled(SITES, commit)[0]);
  expect(new Set(firsts)).toEqual(new Set(SITES));
});
