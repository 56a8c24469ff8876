import { expect, it } from "vitest";
import { ActivationError, MigrationError } from "../../../../host/replica/state/versions.js";
import { FailedActivations } from "../../../../host/replica/upgrades/failed-activations.js";

it("an activation that a peer has passed stands after that peer's removal", async () => {
  const facts = { failedActivations: { 7: "failed" } };
  const statuses = new Map<number, object>([
    [2, { stateIndex: 9 }],
    [3, { stateIndex: 6, ...facts }],
  ]);
  const context = {
    record: { facts, update: async (change: object) => Object.assign(facts, change) },
    peers: () => [...statuses.keys()],
    interpreter: { skipActivation: () => expect.unreachable() },
    runtime: { now: () => 0 },
    signal: new AbortController().signal,
  };
  const monitor = { poll: async (peer: number) => statuses.get(peer) };
  const error = new ActivationError(7, new MigrationError("list", 2, "a bad item"));
  const cancel = () => new FailedActivations(context as never, monitor as never, {} as never).cancel(error);
  expect(await cancel()).toBe(false);
  statuses.delete(2);
  expect(await cancel()).toBe(false);
});
