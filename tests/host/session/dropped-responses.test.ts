import { expect, it } from "vitest";
import { SESSION_LIMITS } from "../../../host/session/limits.js";
import { SessionTable } from "../../../host/session/session-table.js";

it("above their memory, the oldest sessions lose their responses, and still know their commands", () => {
  const table = new SessionTable(SESSION_LIMITS);
  for (const id of [1, 2, 3]) {
    table.register(id, 0);
    const admission = table.admit(id, 1, 1, 0);
    if (admission.kind === "new") admission.keep(new Uint8Array(100));
    table.dropResponses(250);
  }
  expect([1, 2, 3].map((id) => table.admit(id, 1, 1, 0))).toMatchObject([
    { code: "answer not kept" },
    { kind: "answered" },
    { kind: "answered" },
  ]);
});
