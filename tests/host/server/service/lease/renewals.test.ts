/** Renewals that share a log entry. */

import { expect, test } from "vitest";
import { SYSTEM_RUNTIME } from "../../../../../host/port/runtime.js";
import type { CallOptions } from "../../../../../host/server/auth/access-control.js";
import { Renewals } from "../../../../../host/server/service/lease/renewals.js";

test("a shared entry is tried for as long as one of its callers waits", async () => {
  const submitted: CallOptions[] = [];
  const renewals = new Renewals(SYSTEM_RUNTIME, async (_, options) => {
    submitted.push(options);
    return { renewed: [], revision: 1 };
  });
  const patient = new AbortController();
  await Promise.all([
    renewals.renew(1n, { deadline: 10, signal: AbortSignal.abort() }),
    renewals.renew(2n, { deadline: 5000, signal: patient.signal }),
    renewals.renew(3n, { deadline: 20, signal: undefined, givesUp: () => true }),
  ]);
  const isGone = ({ givesUp, signal }: CallOptions) => signal?.aborted === true || givesUp?.() === true;
  expect(submitted.map((one) => [one.deadline, isGone(one)])).toEqual([[5000, false]]);
  patient.abort();
  expect(submitted.map(isGone)).toEqual([true]);
});
