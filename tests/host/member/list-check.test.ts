import { expect, it } from "vitest";
import { ListCheck } from "../../../host/member/list-check.js";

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
