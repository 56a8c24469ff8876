import { test } from "node:test";
import { simulate } from "metalraft/sim";
import { cron } from "./machine.ts";

test("all members agree on the periods", async () => {
  await simulate(cron);
});
