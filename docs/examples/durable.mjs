/** One node on disk: it is stopped, started again, and goes on where it was. */

import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskSnapshotStore, RaftError, RaftNode, RealTimers, TcpTransport, WalStorage } from "metalraft";
import { Bank, transfer } from "./bank.mjs";

const cluster = 0xba2cn;
const directory = mkdtempSync(join(tmpdir(), "bank-"));

async function start(machine) {
  const node = new RaftNode({
    cluster,
    id: 1,
    members: [{ id: 1, address: "127.0.0.1:7001" }],
    transport: new TcpTransport({ cluster, id: 1, host: "127.0.0.1", port: 7001 }),
    storage: new WalStorage({ directory }),
    snapshots: new DiskSnapshotStore({ directory }),
    timers: new RealTimers(),
    machine,
  });
  await node.start();
  while (!node.isLeader) await new Promise((resolve) => setTimeout(resolve, 10));
  return node;
}

/** Waits until this node's state machine has all that was committed before the call. */
async function upToDate(node) {
  for (;;) {
    try {
      return await node.read("index");
    } catch (error) {
      // A read changes nothing, so it may always be tried again: a new leader, for one, is not ready for a moment.
      if (!(error instanceof RaftError) || !error.definite) throw error;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

const first = await start(new Bank());
console.log(await first.propose(transfer("treasury", "ada", 100))); // { ok: true }
await first.snapshot();
console.log(await first.propose(transfer("ada", "bob", 500))); // { ok: false, reason: 'ada has 100' }
await first.stop();

const bank = new Bank();
const second = await start(bank);
await upToDate(second);
console.log(bank.accounts.get("ada")); // 100
await second.stop();
await rm(directory, { recursive: true });
