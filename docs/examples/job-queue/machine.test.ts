import { test } from "node:test";
import { simulate } from "metalraft/sim";
import { jobQueue } from "./machine.ts";

test("all members agree on the jobs", async () => {
  await simulate(jobQueue, {
    generate: {
      push: (random) => `job ${random.below(100)}`,
      take: () => undefined,
      done: (random) => random.below(20),
      count: () => undefined,
    },
    view: (db) => db.prepare("SELECT * FROM jobs ORDER BY id").all(),
  });
});
