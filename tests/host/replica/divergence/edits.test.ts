/** Code that is edited without a new version. */

import { expect, it } from "vitest";
import { defineMachine } from "../../../../host/index.js";
import { decodeEntry, EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import { JOURNAL_BYTES, OutcomeJournal, SLOTS } from "../../../../host/replica/state/outcome-journal.js";
import { Deployment } from "../upgrades/deployment.js";

type Account = { balance: number };
const take = (account: Account, amount: number) => Object.assign(account, { balance: account.balance - amount });
const bankWith = (withdraw: (account: Account, amount: number) => unknown) =>
  defineMachine({
    name: "bank",
    initial: () => ({ balance: 100 }),
    commands: { withdraw },
    queries: { balance: ({ balance }) => balance },
  });
const bank = bankWith((account, amount) => account.balance >= amount && take(account, amount));
const edited = bankWith((account, amount) => account.balance + 500 >= amount && take(account, amount));
const LOCAL = { consistency: "local", timeout: 500 } as const;

async function afterRefusedWithdrawal(size: number): Promise<Deployment> {
  const cluster = new Deployment(size);
  await cluster.startAll(bank);
  await cluster.command(1, "withdraw", 10);
  expect(await cluster.command(1, "withdraw", 400)).toBe(false);
  await cluster.sleep(100);
  return cluster;
}

it("after a clean stop, edited code goes on from the state as it was, also on a new member", async () => {
  const cluster = await afterRefusedWithdrawal(1);
  await cluster.roll(edited, 1);
  await cluster.start(edited, 2, { contact: 1 });
  expect(await cluster.queryAll("balance")).toEqual([90, 90]);
  expect(await cluster.command(2, "withdraw", 400)).toEqual({ balance: -310 });
  expect(cluster.told).toBe("");
});

it.each([
  { isAccepted: false, balance: 90 },
  { isAccepted: true, balance: -310 },
])(
  "after a crash, a changed outcome stops the start, and a hint of the message leads to $balance",
  async ({ balance, isAccepted }) => {
    const cluster = await afterRefusedWithdrawal(1);
    await cluster.crash(1);
    await expect(cluster.start(edited, 1)).rejects.toThrow(
      /command "withdraw" at index \d+ has another outcome.*previous/,
    );
    if (isAccepted) cluster.outcomes.clear();
    else await cluster.start(bank, 1);
    await cluster.roll(edited, 1);
    expect(await cluster.queryAll("balance")).toEqual([balance]);
  },
);

it("a crash between the records and their header leads to the same hints", async () => {
  const cluster = await afterRefusedWithdrawal(1);
  await cluster.crash(1);
  cluster.outcomes.get(1)?.fill(0, 0, 16);
  await expect(cluster.start(edited, 1)).rejects.toThrow(/has another outcome.*previous.*delete the file/);
});

it.each([{ order: [1, 2, 3] }, { order: [3, 2, 1] }])(
  "a member that stopped first takes over the outcomes that it has missed: $order",
  async ({ order }) => {
    const cluster = await afterRefusedWithdrawal(3);
    await cluster.stop(3);
    await cluster.command(1, "withdraw", 400);
    await cluster.sleep(100);
    await cluster.stopAll();
    await cluster.roll(edited, ...order);
    expect([await cluster.queryAll("balance"), cluster.failures]).toEqual([[90, 90, 90], []]);
  },
);

it("the skip of an entry that was replaced does not keep a member from taking over outcomes", async () => {
  const cluster = await afterRefusedWithdrawal(3);
  await cluster.stop(3);
  await cluster.command(1, "withdraw", 400);
  await cluster.sleep(100);
  const { lastIndex } = cluster.member(1).node.status;
  await cluster.stopAll();
  await cluster.editRecord(3, { skipped: { [lastIndex]: 12345 } });
  await cluster.roll(edited, 1, 2, 3);
  expect([await cluster.queryAll("balance"), cluster.failures]).toEqual([[90, 90, 90], []]);
});

it("after a crash, an outcome that only the leader had reached holds for the others", async () => {
  const cluster = new Deployment(3);
  const [{ id }] = await cluster.startAll(bank);
  await cluster.command(id, "withdraw", 10);
  await cluster.sleep(500);
  const { lastIndex } = cluster.member(id).node.status;
  cluster.drops = (from) => from === id && cluster.member(id).node.status.commit > lastIndex;
  expect(await cluster.command(id, "withdraw", 400)).toBe(false);
  cluster.drops = () => true;
  await cluster.crash(1, 2, 3);
  cluster.drops = () => false;
  await cluster.start(bank, id);
  for (const other of cluster.ids) if (other !== id) await cluster.start(edited, other);
  expect([await cluster.queryAll("balance"), cluster.failures]).toEqual([[90, 90, 90], []]);
});

it("a local query after a restart has the completed commands, or waits", async () => {
  const cluster = await afterRefusedWithdrawal(3);
  await cluster.crash(2);
  await cluster.stopAll();
  const read = async (id: number) => cluster.settle((await cluster.start(bank, id)).queries.balance(undefined, LOCAL));
  expect(await read(1)).toBe(90);
  await cluster.stopAll();
  await expect(read(2)).rejects.toThrow("no leader has confirmed");
});

it("in a rolling restart, the alarm says that the programs differ", async () => {
  const cluster = await afterRefusedWithdrawal(3);
  await cluster.roll(edited, 1);
  const isWarning = (notice: string) => notice.includes('different source text for command "withdraw"');
  expect(new Set(cluster.notices.map(isWarning))).toEqual(new Set([true]));
  await cluster.command(3, "withdraw", 400);
  await cluster.roll(edited, 2);
  await cluster.until(() => cluster.told.includes("serves no reads"));
  expect(cluster.told).toMatch(/command "withdraw" at index \d+ has different outcomes on members 1, 3/);
  for (const notice of cluster.notices.filter((notice) => !isWarning(notice)))
    expect(notice).toContain('the programs differ in command "withdraw"');
});

it("the journal keeps its newest records over many laps, and takes no damaged or foreign one for a record", () => {
  const entry = decodeEntry(encodeEntry(EntryKind.COMMAND, new Uint8Array(0)));
  const [journal, file, last] = [new OutcomeJournal(), new Uint8Array(JOURNAL_BYTES), SLOTS + 10];
  for (const index of [5, 20, SLOTS - 1, SLOTS + 5, last]) journal.record(entry, index, -index);
  for (const { at, bytes } of journal.takeChanges()) file.set(bytes, at);
  const reread = new OutcomeJournal(file);
  reread.record(entry, 5, 0);
  expect([5, 20, SLOTS - 1, SLOTS + 5].map((index) => reread.find(entry, index))).toEqual([
    undefined,
    -20,
    1 - SLOTS,
    -SLOTS - 5,
  ]);
  expect([reread.last, reread.find({ ...entry, seedLow: 7 }, last)]).toEqual([last, undefined]);
  const damaged = new OutcomeJournal(file.slice(0, 999).map((byte) => byte ^ 1));
  expect([damaged.last, damaged.find(entry, last)]).toEqual([0, undefined]);
});
