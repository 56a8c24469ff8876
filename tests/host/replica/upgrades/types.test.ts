/** The types of migrations, changes and notices. The build checks them. */

import { expect, expectTypeOf, it } from "vitest";
import { defineMachine, type Replica, type ReplicaNotice, type ReplicaNoticeKind } from "../../../../host/index.js";
import { VirtualCluster } from "../virtual-cluster.js";

it("migrate gets the state of previous, and a change has the input and the result of its command", async () => {
  const v1 = defineMachine({ name: "till", initial: () => ({ total: 0 }), commands: {} });
  const v2 = defineMachine({
    name: "till",
    version: 2,
    previous: v1,
    migrate: (old) => {
      expectTypeOf(old).toEqualTypeOf<{ total: number }>();
      return { ...old, fees: 0 };
    },
    initial: () => ({ total: 0, fees: 0 }),
    commands: { quote: (state, amount: number) => `${state.fees + amount}`, note: (_, text: string) => text.length },
  });
  const cluster = new VirtualCluster(1);
  const replica = await cluster.start(v2, 1);
  const quotes: [number, string | undefined][] = [];
  replica.on("change", ({ command, input, result }) => command === "quote" && quotes.push([input, result]));
  // @ts-expect-error: there is no such command
  replica.on("change", ({ command, input }) => command === "qoute" && input.toFixed());
  replica.on("change", ({ command, input }) => command === "note" && expectTypeOf(input).toEqualTypeOf<string>());
  replica.on("change", ({ command, input }) => command === "ofPrevious" && (input as number));
  // @ts-expect-error: there is no such kind
  replica.on("notice", ({ kind }) => (kind as ReplicaNoticeKind) === "migration-faild");
  // Programs of 0.2.0 may name and make any kind.
  replica.on("notice", ({ kind }) => kind === "of-the-program");
  expectTypeOf<{ kind: string; message: string }>().toExtend<ReplicaNotice>();
  expectTypeOf(replica).toExtend<Replica<typeof v1>>();
  await cluster.settle(replica.commands.quote(5));
  expect(quotes).toEqual([[5, "5"]]);
});
