/** The initial members of `metalraft boards`. */

import { expect, test } from "vitest";
import { firstMembers } from "../../../../host/cli/boards/plan.js";

test("a board that was switched on later is no first member, on any of them", () => {
  const boards = [1, 2, 3, 5].map((id) => ({ id, port: 7400 + id }));
  const plan = { cluster: "0x1", boards, server: { id: 4, port: 7404, http: 8101 } };
  const first = "1=127.0.0.1:7401,2=127.0.0.1:7402,3=127.0.0.1:7403";
  expect(boards.map(({ id }) => firstMembers(plan, id))).toEqual([first, first, first, undefined]);
});
