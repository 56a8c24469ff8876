/** Requests whose leader ends before it answers. */

import { expect, test } from "vitest";
import { StoreError } from "../../../../host/kv/errors.js";
import { startingStore } from "./starting-store.js";

async function startedStore() {
  const { backend, catchUp, store } = startingStore();
  await catchUp();
  const { propose } = backend;
  /** The leader ends with the next request; a later read hears from its successor. */
  const endLeader = () => {
    backend.propose = async () => {
      throw new StoreError("ErrTimeout", "the leader has ended", false);
    };
    backend.read = async () => {
      Object.assign(backend, { propose, term: 2 });
    };
  };
  return { endLeader, store };
}

/** In ms: longer than a test may take. */
const deadline = () => performance.now() + 60_000;

test("a write ends as soon as the next leader shows that it is lost, and not at its deadline", async () => {
  const { endLeader, store } = await startedStore();
  endLeader();
  const put = store.put({ key: new Uint8Array(1), value: new Uint8Array(1) }, { deadline: deadline() });
  await expect(put).rejects.toMatchObject({ code: "ErrTimeout", definite: false });
});

test("a lease is renewed all the same", async () => {
  const { endLeader, store } = await startedStore();
  const { id } = await store.leaseGrant({ ttl: 60 });
  endLeader();
  await expect(store.leaseKeepAlive(id, { deadline: deadline() })).resolves.toMatchObject({ ttl: 60 });
});
