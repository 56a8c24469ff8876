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

it("a correct outbox passes simulate, also if the clocks jump back by a month before a retry", async () => {
  const steps = [
    { kind: "command", name: "post", input: [1], at: 1500, member: 0, id: 1 },
    { kind: "clock", at: 1550, member: 0, ms: -30 * 864e5 },
  ];
  const sizes = { snapshotEntries: 0, keepEntries: 0, maxMessage: 4096, padding: 0 };
  const cluster = { ...sizes, members: 1, duration: 2000, faults: "none", chaos: 1000 };
  const { warnings } = await run("sent", { examples: [{ steps, cluster, seed: 1 }] });
  expect(JSON.stringify(warnings)).not.toContain("the outbox");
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
