/** Requests, variables of the module, the handlers of an outbox, and the option `bundle`. */

import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { defineDurableMachine, defineMachine, type Machine } from "../../../host/index.js";
import { simulate } from "../../../sim/index.js";
import { listSource, Project } from "../../host/machine/bundle/project.js";
import { BRIEF, failureOf, keeper, none, warningsOf } from "./support.js";

function durable(send: () => unknown, initial: () => unknown = none) {
  return defineDurableMachine({
    name: "sender",
    open: () => ({ index: 0 }),
    appliedIndex: ({ index }) => index,
    async transaction(store, index, apply) {
      await apply();
      store.index = index;
    },
    *snapshot() {},
    restore: () => undefined,
    initial: async () => void (await initial()),
    commands: { keep: () => send() },
  });
}

describe("a request", () => {
  const later = (url: string) => Promise.resolve().then(() => fetch(url).then(none, none));

  it.each<[string, (url: string) => object]>([
    ["that is not awaited", (url) => keeper(() => void fetch(url))],
    ["by node:http", (url) => keeper(() => void http.get(url))],
    ["after an await, whose error is caught", (url) => durable(() => later(url))],
    ["in initial", (url) => durable(none, () => later(url))],
  ])("%s fails the test, and is not sent", async (_, machineFor) => {
    let requests = 0;
    const server = http.createServer((_, response) => response.end(`${++requests}`)).listen(0, "127.0.0.1");
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { message } = await failureOf(simulate(machineFor(url) as Machine, BRIEF));
    expect(message).toMatch(
      /calls (fetch|http\.get)\(\), so every member sends.*replica\.outbox\.?\n +at .*outside-the-state/,
    );
    expect(await (await fetch(url)).text()).toBe("1");
  });
});

describe("a variable of the module", () => {
  it("that is set once gets a warning, until it is declared harmless", async () => {
    const machineWithCache = () => {
      let first: number | undefined;
      const [prices, rates] = [new Map<string, number>(), { tax: 2 }];
      const priceOf = (now: number) => prices.get("a") ?? prices.set("a", now).get("a");
      return keeper(({ now }) => {
        first ??= now;
        return [first, priceOf(now), rates.tax];
      });
    };
    const [warning] = await warningsOf(simulate(machineWithCache(), BRIEF));
    expect(warning).toContain('have changed: "first in the module", "prices in the module".');
    const harmlessReads = ["first in the module", "prices in the module"];
    expect(await warningsOf(simulate(machineWithCache(), { ...BRIEF, harmlessReads }))).toEqual([]);
  });
});

describe("the handlers of an outbox", () => {
  type State = { outbox: Map<number, { id: number; due: number }> };
  const mailer = (more = {}) =>
    defineMachine({
      name: "mailer",
      initial: (): State => ({ outbox: new Map() }),
      commands: {
        write: ({ outbox }, _, { index, now }) => void outbox.set(index, { id: index, due: now }),
        mailed: ({ outbox }, { id }: { id: number }) => outbox.delete(id),
        notMailed: ({ outbox }, { error, id }: { id: number; error: string }) => error.length > 0 && outbox.has(id),
        ...more,
      },
      queries: {
        unsent: ({ outbox }, { limit, now }: { now: number; limit: number }) =>
          [...outbox.values()].filter(({ due }) => due <= now).slice(0, limit),
      },
    });

  it("need no generators", async () => {
    const { outcomes, warnings } = await simulate(mailer(), BRIEF);
    expect(warnings).toEqual([]);
    for (const name of ["mailed", "notMailed"]) expect(outcomes[name]?.succeeded).toBeGreaterThan(0);
  });

  it("need them if another command looks the same", async () => {
    const cancel = (_: State, { id }: { id: number }) => id;
    await expect(simulate(mailer({ cancel }), BRIEF)).rejects.toThrow('"cancel" needs a generator');
  });
});

it("without the option bundle, the clock is unsafe, and the failure names that option", async () => {
  const { message } = await failureOf(
    simulate(
      keeper(() => Date.now()),
      BRIEF,
    ),
  );
  expect(message).toContain("give the option bundle");
});

it("refuses a bundle of another machine, or none", async () => {
  const { bundle } = await new Project().write({ "src/machine.ts": listSource("1") }).buildQuickly();
  await expect(simulate(keeper(none), { bundle })).rejects.toThrow('it has machine "list"');
  await expect(simulate(keeper(none), { bundle: true as never })).rejects.toThrow("Give a directory");
});
