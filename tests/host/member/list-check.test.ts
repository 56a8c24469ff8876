import { setImmediate } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { Header, MessageKind } from "../../../host/core/abi.js";
import { GatedTransport } from "../../../host/member/gate.js";
import { ListCheck } from "../../../host/member/list-check.js";
import type { TransportEvents } from "../../../host/traits/transport.js";

it("a list may keep members that have joined and were removed", async () => {
  const listed = [1, 2, 3].map((id) => ({ id, address: `virtual:${id}` }));
  const facts = { hasLog: true, storages: {} };
  const start = (members: typeof listed) => {
    const context = {
      id: 1,
      node: { configuration: () => ({ index: 5, members }) },
      record: { facts, update: async (change: object) => Object.assign(facts, change) },
      transport: { addresses: { suggest: () => undefined } },
    };
    const list = new ListCheck(context as never, { listed, onFailure: () => expect.unreachable() });
    return list.check([1], { announce: async () => undefined, isForeign: async () => false });
  };
  await expect(start(listed.slice(0, 1))).rejects.toThrow("with join");
  await start(listed);
  await expect(start(listed.slice(0, 1))).resolves.toBeUndefined();
});

it("a lone member with a tolerated list hears no leader until it has added a peer", async () => {
  const listed = [1, 2, 3].map((id) => ({ id, address: `virtual:${id}` }));
  const members = listed.slice(0, 1);
  let network: TransportEvents | undefined;
  const inner = { start: async (events: TransportEvents) => (network = events), addPeer: () => undefined };
  const transport = new GatedTransport(inner as never, {} as never, []);
  const message = vi.fn();
  await transport.start({ message, unreachable: () => undefined });
  const context = {
    id: 1,
    node: { configuration: () => ({ index: 5, members }), members: () => members },
    record: { facts: { hasLog: true, toleratedMembers: [2, 3] } },
    transport,
    notice: () => undefined,
    signal: AbortSignal.abort(),
  };
  const list = new ListCheck(context as never, { listed, mayBeOutdated: true, onFailure: () => expect.unreachable() });
  await list.check([1], {} as never);
  transport.listener = { mode: () => "open", added: () => undefined } as never;
  const append = new Uint8Array(Header.size).fill(MessageKind.APPEND, Header.kind, Header.kind + 1);
  network?.message(append);
  expect(message).not.toHaveBeenCalled();
  transport.addPeer(2, "virtual:2");
  network?.message(append);
  expect(message).toHaveBeenCalledOnce();
});

it("a member stops if a tolerated stranger gets another identity after it has connected", async () => {
  const listed = [1, 2, 3].map((id) => ({ id, address: `virtual:${id}` }));
  const members = listed.slice(0, 1);
  const stopped = new AbortController();
  const timers: (() => void)[] = [];
  const context = {
    id: 1,
    node: { configuration: () => ({ index: 5, members }), members: () => members, roles: () => 0 },
    record: { facts: { hasLog: true, toleratedMembers: [2, 3] } },
    transport: { addresses: { suggest: () => undefined } },
    notice: () => undefined,
    runtime: { after: (_: number, action: () => void) => timers.push(action) && (() => undefined) },
    signal: stopped.signal,
  };
  const foreign = new Set<number>();
  const list = new ListCheck(context as never, { listed, mayBeOutdated: true, onFailure: (why) => stopped.abort(why) });
  await list.check([1], { announce: async () => undefined, isForeign: async (peer) => foreign.has(peer) });
  await setImmediate();
  expect(stopped.signal.aborted).toBe(false);
  foreign.add(3);
  for (const action of timers.splice(0)) action();
  await setImmediate();
  expect(stopped.signal.reason).toMatchObject({ message: expect.stringContaining("3 belongs to a second cluster") });
});
