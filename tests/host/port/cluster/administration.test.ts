/** The administration on a leader whose log moves on during a request. */

import { expect, test, vi } from "vitest";
import {
  Administration,
  type AdministrationOptions,
  type Asked,
} from "../../../../host/port/cluster/administration.js";
import { ClusterError } from "../../../../host/port/cluster/cluster-error.js";
import type { Work } from "../../../../host/port/cluster/leader-router.js";

test.each<[string, (administration: Administration, asked: Asked) => Promise<unknown>]>([
  ["a change of the members", (administration, asked) => administration.change(asked, () => [])],
  ["a transfer", (administration, asked) => administration.transfer(asked, 2)],
])("%s is refused if an entry that is not applied yet takes the caller's permission", async (_, act) => {
  const status = { id: 1, applied: 7, lastIndex: 8 };
  const node = {
    status,
    configuration: () => ({ index: 1, members: [], joint: false, pending: false }),
    read: async () => void Object.assign(status, { applied: 8 }),
    reconfigure: async () => undefined,
    transfer: async () => 2,
  };
  const options = {
    node,
    router: { call: (work: Work<unknown>) => work.act(1000) },
    catchUp: node.read,
    now: () => 0,
  };
  const admit = async () => {
    if (status.applied === 8) throw new ClusterError("no permission", "this takes the role root");
  };
  const asked = {
    request: { method: "POST", target: "/", body: new Uint8Array(0), idempotencyKey: undefined },
    origin: { forwardedBy: undefined, deadline: 1000, isGone: false, admit },
  };
  const administration = new Administration(options as unknown as AdministrationOptions);
  await expect(act(administration, asked)).rejects.toMatchObject({ code: "no permission" });
});

test("a change names the configuration that it has edited, although another change has overtaken it", async () => {
  const configuration = { index: 5, members: [] };
  const reconfigure = vi.fn(async () => undefined);
  const options = {
    node: { status: {}, configuration: () => configuration, reconfigure },
    router: { call: (work: Work<unknown>) => work.act(1000) },
    expectCapable: async () => void configuration.index++,
    now: () => 0,
  };
  const administration = new Administration(options as unknown as AdministrationOptions);
  await administration.change({ request: {}, origin: { deadline: 1000 } } as Asked, () => []);
  expect(reconfigure).toHaveBeenCalledWith([], expect.objectContaining({ base: 5 }));
});
