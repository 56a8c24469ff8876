/** `simulate` checks the tags of live queries. tests/runtimes/programs/simulate.mjs does the same with SQLite. */

import * as v from "valibot";
import { expect, it } from "vitest";
import { defineMachine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { BRIEF, exampleOf, failureOf, warningsOf } from "./support.js";

const mail = (tagsOfForward: (to: string, caller: unknown) => string[]) =>
  defineMachine({
    name: "mail",
    caller: v.string(),
    initial: () => ({ mails: [] as { to: string }[] }),
    inputs: { send: v.string(), forward: v.string() },
    commands: {
      send: ({ mails }, to) => void mails.push({ to }),
      forward({ mails }, to, { caller }) {
        const first = mails.find((each) => each.to === caller);
        if (first === undefined) throw new Error("no mail");
        first.to = to;
      },
      clear: ({ mails }) => void mails.splice(0),
    },
    queries: {
      inbox: ({ mails }, _, { caller }) => mails.filter(({ to }) => to === caller).length,
      total: ({ mails }) => mails.length,
    },
    tags: {
      inbox: (_, { caller }) => [`inbox/${caller}`],
      send: (to) => [`inbox/${to}`],
      forward: (to, { caller }) => tagsOfForward(to, caller),
    },
  });
const correct = mail((to, caller) => [`inbox/${to}`, `inbox/${caller}`]);

it("a missing tag is named and shrunk, and its seed and its example repeat it", async () => {
  const machine = mail((to) => [`inbox/${to}`]);
  const failure = await failureOf(simulate(machine));
  expect(failure.message).toMatch(
    /command "forward" changes the result of query "inbox".*result: 1 before, 0 after.*It takes 2 commands, 1 query/s,
  );
  await expect(simulate(machine, { seed: failure.seed, runs: 1 })).rejects.toMatchObject({ rule: "tags" });
  await expect(simulate(machine, { examples: [exampleOf(failure)] })).rejects.toThrow(/no tag.*in examples\[0\]/s);
});

it("correct tags pass, beside calls without tags", async () => {
  expect(await warningsOf(simulate(correct, BRIEF))).toEqual([]);
});

it("tags that were never checked give a warning", async () => {
  const broken = mail((to) => to as never);
  expect(await warningsOf(simulate(broken, { ...BRIEF, generate: { send: () => "a", forward: () => "a" } }))).toEqual([
    expect.stringMatching(/^the tags of "inbox" were not checked: no solo run has called it/),
    expect.stringMatching(/tags\.forward always fails: .*return an array/),
  ]);
});
