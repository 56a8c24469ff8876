/** The errors of `metalraft boards` when its Node member gets no leader. */

import { join } from "node:path";
import { expect, test } from "vitest";
import { StartProgress } from "../../../../host/cli/boards/start-progress.js";

const refuses = (id: number) => `metalraft: node ${id} is refused: it was created apart from this node. Erase the log`;

test("boards without a leader", () => {
  const progress = new StartProgress("boards", 4);
  progress.onLog(2, refuses(4));
  progress.check(undefined, 60_000);
  expect(() => progress.check(undefined, 60_001)).toThrow("the boards have no leader after 60 s");
});

test("a leader that refuses the member ends the start at once", () => {
  const progress = new StartProgress("boards", 4);
  progress.onLog(2, refuses(4));
  expect(() => progress.check(2, 0)).toThrow(
    `board 2 leads, and refuses node 4 (it was created apart from this node): move ${join("boards", "server")} away`,
  );
});

test("the data is not blamed if a follower refuses the member, or the leader another node", () => {
  const progress = new StartProgress("boards", 4);
  progress.onLog(1, refuses(4));
  progress.onLog(2, refuses(1));
  progress.check(2, 60_000);
  expect(() => progress.check(2, 60_001)).toThrow("board 2 leads, but node 4 does not follow it after 60 s");
});
