// @ts-nocheck: TypeScript has no types for Temporal yet.
/** `simulate` finds each read of the clock, the time zone or the locale through the engine's own Temporal. */

import assert from "node:assert/strict";
import { defineMachine } from "metalraft/replica";
import { simulate } from "metalraft/sim";

const { Instant, Now } = globalThis.Temporal;
function storing(read) {
  const commands = { stamp: (state, _, { now }) => void Object.assign(state, { value: String(read(now)) }) };
  return simulate(defineMachine({ name: "stamps", initial: () => ({}), commands }), { runs: 1, faults: "none" });
}
const hourIn = (zone, now) => Instant.fromEpochMilliseconds(now).toZonedDateTimeISO(zone).hour;
const reads = [
  () => Now.instant(),
  ...["zonedDateTimeISO", "plainDateTimeISO", "plainDateISO", "plainTimeISO"].map((name) => () => Now[name]("UTC")),
  (now) => hourIn(Now.timeZoneId(), now),
  () => Now.zonedDateTimeISO().timeZoneId,
  (now) => Instant.fromEpochMilliseconds(now).toLocaleString("en-US"),
  (now) => Instant.fromEpochMilliseconds(now).toZonedDateTimeISO("UTC").toPlainDate().toLocaleString(),
];
for (const read of reads) await assert.rejects(storing(read), { rule: "determinism", message: /Temporal/ }, `${read}`);
await storing((now) => hourIn("Europe/Berlin", now));
console.log("passed");
