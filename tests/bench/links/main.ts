/** `npm run bench -- --links`: transfers between members by kind of link, and a client's failover, in virtual time. */

import { parseArgs } from "node:util";
import { BenchError, runBenchmark } from "../programs.js";
import { loadRelease } from "./release.js";
import { failoverTable, transferTable } from "./tables.js";

await runBenchmark(async () => {
  const text = { type: "string" } as const;
  const { values } = parseArgs({ options: { only: text, subject: text, peers: text, seed: text } });
  const seed = Number(values.seed ?? 1);
  if (!Number.isSafeInteger(seed) || seed < 0) throw new BenchError("--seed takes a whole number from 0 on");
  const subject = await loadRelease(values.subject);
  const peers = await loadRelease(values.peers);
  const isWanted = (name: string) => values.only?.split(",").some((word) => name.includes(word)) ?? true;
  const transfers = await transferTable({ subject, peers, seed }, isWanted);
  return isWanted("client") ? `${transfers}\n\n${await failoverTable(subject)}` : transfers;
});
