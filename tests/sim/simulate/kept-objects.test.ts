/** Stored constants, and indexes outside the state. The catalog has a whole machine of each kind. */

import { describe, expect, it } from "vitest";
import { defineMachine, type Machine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { Project } from "../../host/machine/bundle/project.js";
import { accounts, billing } from "./kept-objects.js";
import { BRIEF, exampleOf, failureOf, none } from "./support.js";

type Status = { readonly name: string };
type State = { status: Status; list: Status[]; count: number; note: { status?: Status; count: number } };
type Handlers = Record<string, (state: State) => unknown>;

const BY_IDENTITY = /stored constants without views, finds one identical \(===\).*compare constants by value/;
const OPEN = Object.freeze({ name: "open" });
const [RED, BLUE] = [{ name: "red" }, { name: "blue" }];
const CATALOG = Object.freeze({ colors: Object.freeze([RED, BLUE]) });
const ROLES = Object.freeze(new Set(["read"]));
const PRICES = new Map<Status, { cents: number }>([[OPEN, { cents: 1 }]]);

function machineWith(commands: Handlers, more = {}): Machine {
  const initial = (): State => ({ status: OPEN, list: [], count: 0, note: { count: 0 } });
  return defineMachine({ name: "lots", initial, commands, ...more }) as Machine;
}

/** Options with which only a program makes calls, so that there are no solo runs. */
function programOf(...names: string[]) {
  const program = async ({ commands }: { commands: Record<string, () => Promise<unknown>> }) => {
    for (const name of names) await commands[name]?.();
  };
  return { ...BRIEF, program } as never;
}

const isOpen: Handlers = { count: (state) => state.status === OPEN && state.count++ };

describe("a stored constant that is compared by identity", () => {
  it.each<[string, Handlers, object?]>([
    ["in a query", { wait: none }, { queries: { isOpen: ({ status }: State) => status === OPEN } }],
    ["as the key of a Map", { price: ({ status }) => (PRICES.get(status) as { cents: number }).cents }],
    [
      "by the command that removes it",
      { add: ({ list }) => void list.splice(0, 1, RED), take: ({ list }) => list.pop() === RED },
    ],
    [
      "as a part of another constant",
      {
        add: ({ list }) => void list.splice(0, 1, CATALOG as never),
        look: ({ list }) => (list[0] as typeof CATALOG | undefined)?.colors[1] === BLUE,
      },
    ],
    [
      "and is not frozen",
      { toggle: (state) => void Object.assign(state, { status: state.status === RED ? BLUE : RED }) },
    ],
    [
      "and is a frozen Set",
      { swap: (state) => [(state.status as unknown) === ROLES, Reflect.set(state, "status", ROLES)] },
    ],
    [
      "in a timer",
      { close: (state) => void Object.assign(state, { status: state.status === OPEN ? RED : BLUE }) },
      { due: { close: ({ status }: State) => (status.name === "open" ? 0 : undefined) } },
    ],
  ])("%s fails the test, and so does its example", async (_, commands, more) => {
    const machine = machineWith(commands, more);
    const failure = await failureOf(simulate(machine, BRIEF));
    expect(failure.message).toMatch(BY_IDENTITY);
    const again = await failureOf(simulate(machine, { ...BRIEF, examples: [exampleOf(failure)] }));
    expect(again.message).toMatch(new RegExp(`${BY_IDENTITY.source}.*in examples\\[0\\]`, "s"));
  });

  it("is named as the cause of a broken invariant", async () => {
    const invariants = { counted: (state: unknown, step: unknown) => step === undefined || (state as State).count > 0 };
    const { message } = await failureOf(simulate(machineWith(isOpen), { ...BRIEF, invariants }));
    expect(message).toMatch(BY_IDENTITY);
  });

  it("is found if only a program makes calls", async () => {
    expect((await failureOf(simulate(machineWith(isOpen), programOf("count")))).message).toMatch(BY_IDENTITY);
  });

  it("is found in a bundle", async () => {
    const source = `import { defineMachine } from "metalraft";
      const OPEN = Object.freeze({ name: "open" });
      export const lots = defineMachine({
        name: "lots",
        initial: () => ({ status: OPEN }),
        commands: { count: (state) => state.status === OPEN },
      });`;
    const { bundle } = await new Project().write({ "src/machine.ts": source }).buildQuickly();
    const { message } = await failureOf(simulate(machineWith({ count: (_) => 0 }), { ...BRIEF, bundle }));
    expect(message).toMatch(BY_IDENTITY);
  });

  it("passes if only the machine before an upgrade does that", async () => {
    const previous = machineWith(isOpen);
    const next = machineWith({ count: (state) => state.count++ }, { version: 2, previous });
    await expect(simulate(next, { ...BRIEF, upgradeFrom: previous })).resolves.toMatchObject({ runs: 1 });
  });
});

describe("a machine that stores constants passes", () => {
  it.each<[string, Handlers]>([
    ["if identity is only a shortcut", { look: ({ status }) => status === OPEN || status.name === OPEN.name }],
    [
      "if it changes an object that an earlier command has frozen",
      { freeze: ({ note }) => void Object.freeze(note), count: ({ note }) => ++note.count },
    ],
    [
      "if it changes a frozen copy that a replica has thawed",
      {
        copy: (state) => void Object.assign(state, { note: Object.freeze({ status: state.status, count: 0 }) }),
        count: ({ note }) => ++note.count,
      },
    ],
  ])("%s", async (_, commands) => {
    const names = Object.keys(commands);
    for (const options of [BRIEF, programOf(...names, ...names)])
      await expect(simulate(machineWith(commands), options)).resolves.toMatchObject({ runs: 1 });
  });

  it("if it undoes commands, and freezes rows", async () => {
    expect((await billing()(BRIEF)).outcomes["bill"]?.refused).toBeGreaterThan(0);
  });
});

describe("an index outside the state", () => {
  it("fails the test if commands write through it", async () => {
    const { message } = await failureOf(accounts("index of rows")(BRIEF));
    expect(message).toMatch(/"pay" writes through a reference from outside the state.*put the index into the state/);
    expect(message).toContain("It takes 2 commands and no fault");
  });

  it("fails the test in a cluster run too", async () => {
    const rows = new WeakMap<object, State["note"]>();
    const machine = machineWith({
      open: (state) => void rows.set(state, Object.assign(state, { note: { count: 0 } }).note),
      pay: (state) => (rows.get(state) ?? state.note).count++,
    });
    const { message } = await failureOf(simulate(machine, programOf("open", ...Array<string>(6).fill("pay"))));
    expect(message).toContain('"pay" writes through a reference from outside the state');
  });

  it("passes if it holds no objects that commands change", async () => {
    await expect(accounts()(BRIEF)).resolves.toMatchObject({ runs: 1 });
  });

  it("passes with atomic: false", async () => {
    await expect(accounts("index of rows", false)(BRIEF)).resolves.toMatchObject({ runs: 1 });
  });
});
