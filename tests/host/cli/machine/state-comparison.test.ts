import { expect, it } from "vitest";
import { StateComparison } from "../../../../host/cli/machine/state-comparison.js";

function comparing() {
  const warnings: string[] = [];
  const comparison = new StateComparison((warning) => warnings.push(warning));
  /** Takes the index and digest of members 1, 2, ..., such as "7a"; "-" for one that is silent. */
  const poll = (text: string) => {
    const words = text.split(" ");
    const states = words.flatMap(([index, digest = ""], at) =>
      index === "-" ? [] : [{ id: at + 1, applied: Number(index), digest }],
    );
    const members = words.map((_, at) => at + 1);
    comparison.compare(members, states);
    return comparison.warning;
  };
  return { poll, warnings };
}

it.each(["7a 7a 7a", "7a 8b 9c", "0a 0b 7c", "- - -"])("the states %s give no warning", (states) => {
  expect(comparing().poll(states)).toBeUndefined();
});

it("a difference is reported once, and stays until those members agree or have left", () => {
  const { poll, warnings } = comparing();
  expect(poll("7a 7a 7b")).toContain("differ at index 7: 1, 2 against 3.");
  for (const states of ["8c 8c -", "9d 9d 8e", "9d 9d 9f"]) expect(poll(states), states).toContain("against 3");
  expect(warnings).toHaveLength(1);
  expect(poll("9d 9d 9d")).toBeUndefined();
  expect(poll("8c 9d 9f")).toContain("2 against 3");
  expect(poll("9d 9d")).toBeUndefined();
  expect(warnings).toHaveLength(2);
});
