/** Replicas' sessions decide and are saved as a `SessionTable` does, which is what stored snapshots hold. */

import fc from "fast-check";
import { expect, it } from "vitest";
import { FieldReader } from "../../../../host/base/bytes.js";
import { concat } from "../../../../host/machine/byte-stream.js";
import { decodeOutcome, encodeResponse } from "../../../../host/replica/state/outcome.js";
import { MAX_SESSIONS, ReplicaSessions, SESSION_WINDOW } from "../../../../host/replica/state/replica-sessions.js";
import { SESSION_LIMITS } from "../../../../host/session/limits.js";
import { readSessions } from "../../../../host/session/saved-sessions.js";
import { SessionTable } from "../../../../host/session/session-table.js";

const LIMITS = { ...SESSION_LIMITS, maxSessions: MAX_SESSIONS, maxResponses: SESSION_WINDOW };
const number = fc.oneof(fc.nat(12), fc.nat(12), fc.integer({ min: SESSION_WINDOW - 2, max: SESSION_WINDOW + 12 }));
const result = fc.oneof(fc.double(), fc.string(), fc.boolean(), fc.constant(undefined));
const step = fc.oneof(
  { weight: 1, arbitrary: fc.record({ registers: fc.constantFrom(1, 2, MAX_SESSIONS - 1) }) },
  { weight: 1, arbitrary: fc.constant("reload" as const) },
  {
    weight: 12,
    arbitrary: fc.record({ age: fc.nat(3), sequence: number, lowest: number, kept: fc.option(fc.record({ result })) }),
  },
);

it("random commands get the same decisions, and leave the same saved sessions", () => {
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 100 }), (steps) => {
    const table = new SessionTable(LIMITS);
    let sessions = new ReplicaSessions();
    let newest = 0;
    for (const [now, each] of steps.entries()) {
      if (each === "reload") sessions = ReplicaSessions.read(new FieldReader(concat([...table.pieces()])), now);
      else if ("registers" in each) {
        for (const end = newest + each.registers; newest < end; ) {
          table.register(++newest, now);
          sessions.register(newest, now);
        }
      } else {
        const { age, kept, lowest, sequence } = each;
        const admission = table.admit(newest - age, sequence, lowest, now);
        const session = sessions.use(newest - age, now);
        session?.acknowledge(lowest);
        expect(session !== undefined).toBe(table.has(newest - age));
        expect(session?.admits(sequence) ?? false).toBe(admission.kind === "new");
        if (admission.kind !== "new") continue;
        admission.keep(kept && encodeResponse(kept));
        session?.keep(sequence, kept);
        if (kept !== null) expect(decodeOutcome(encodeResponse(kept))).toEqual(kept);
      }
    }
    const read = (bytes: Uint8Array) => readSessions(new FieldReader(bytes), steps.length);
    expect(read(sessions.save())).toEqual(read(concat([...table.pieces()])));
  });
  fc.assert(property, { seed: 166, numRuns: 60 });
});
