import { expect, it } from "vitest";
import { defineMachine } from "../../../../host/index.js";
import { simulate } from "../../../../sim/index.js";
import { snippet } from "../../../e2e/guide/snippets.js";
import { emptyOffice, NAMES, OFFICE, office } from "./post-office.js";

/** The receiver refuses each item once. */
const run = (done: "sent" | "ignore", more: object) =>
  simulate(office, {
    seed: 1,
    runs: 6,
    generate: { post: (random) => [random.below(2 ** 30)] },
    outside: () => ({ tried: new Set<number>(), got: [] as number[] }),
    program(replica, { outside: { got, tried }, sleep }) {
      const send = async ({ id }: { id: number }) => {
        await sleep(20);
        if (tried.size < tried.add(id).size) throw new Error("down");
        got.push(id);
      };
      replica.outbox({ ...NAMES, done, send });
    },
    atEnd: { "all is sent": ({ mail }, { got, tried }) => mail.size === 0 && new Set(got).size === tried.size },
    ...more,
  });

it.each([{}, { faults: "clock" }])("a correct outbox passes simulate with %o", async (more) => {
  expect(JSON.stringify((await run("sent", more)).warnings)).not.toContain("the outbox");
});

it("the guide's simulation finds that a crash repeats an item", async () => {
  const outbox = defineMachine({
    ...OFFICE,
    initial: emptyOffice,
    commands: { ...OFFICE.commands, enqueue: ({ mail }, _, { index: id }) => void mail.set(id, { id, due: 0 }) },
  });
  const guide = new Function("simulate", "outbox", snippet("simulate", "replica.outbox").replace("await", "return"));
  await expect(guide(simulate, outbox)).rejects.toThrow('"no mail is sent twice" does not hold');
});

it("simulate warns of a done that removes nothing", async () => {
  expect(JSON.stringify((await run("ignore", { atEnd: {}, runs: 2 })).warnings)).toContain("still lists item");
});
