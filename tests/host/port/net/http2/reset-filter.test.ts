/** The filter takes out exactly the valid resets, in whatever chunks the frames arrive. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { ResetFilter } from "../../../../../host/port/net/http2/reset-filter.js";
import { CONTINUATION, DATA, END_HEADERS, frame, HEADERS, PREFACE, RST_STREAM, reset } from "./raw-client.js";

/** Each frame, and the stream that is reported for it if it is taken out. */
const FRAMES: readonly (readonly [Buffer, number?])[] = [
  [PREFACE],
  [reset(1)],
  [frame(HEADERS, END_HEADERS, 1, "head")],
  [frame(DATA, 0, 1, reset(1))],
  [frame(HEADERS, 0, 3, "head")],
  [reset(1)],
  [frame(CONTINUATION, END_HEADERS, 3)],
  [reset(3), 3],
  [reset(1, 0), 1],
  [reset(0)],
  [reset(2)],
  [reset(5)],
  [frame(RST_STREAM, 0, 1, "too long")],
  [reset(1), 1],
  [frame(DATA, 0, 3)],
];

test("only well-formed resets of opened streams are taken out", () => {
  const all = Buffer.concat(FRAMES.map(([bytes]) => bytes));
  const kept = Buffer.concat(FRAMES.flatMap(([bytes, id]) => (id === undefined ? [bytes] : [])));
  fc.assert(
    fc.property(fc.array(fc.nat(all.length), { maxLength: 60, size: "max" }), (cuts) => {
      const ids: number[] = [];
      const filter = new ResetFilter((id) => ids.push(id));
      const ends = [...cuts.sort((a, b) => a - b), all.length];
      const passed = ends.map((end, at) => filter.filter(all.subarray(ends[at - 1] ?? 0, end)));
      expect([Buffer.concat(passed).toString("hex"), ids]).toEqual([kept.toString("hex"), [3, 1, 1]]);
    }),
    { seed: 1, numRuns: 300 },
  );
});
