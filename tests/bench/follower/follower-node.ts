/** A node of `npm run bench -- --follower`, in a process of its own. It answers each order with a text, when that is carried out. */

import { setTimeout as sleep } from "node:timers/promises";
import type { NodeAddresses } from "../store/store-node.js";
import { TickMonitor, tickText } from "../store/tick-monitor.js";

export type Order =
  | { readonly kind: "start"; readonly own: NodeAddresses; readonly members: readonly NodeAddresses[] }
  | { readonly kind: "fill"; readonly keys: number }
  /** Waits until the node has all that was written, and tells the number of its keys. */
  | { readonly kind: "catch up" }
  /** Puts the first key again and again. */
  | { readonly kind: "repeat"; readonly times: number }
  /** Deletes all keys but one, and compacts. */
  | { readonly kind: "empty" }
  /** Waits until the store's memory has gone back to the system. */
  | { readonly kind: "shrink" }
  | { readonly kind: "watch" }
  /** Ends the watch, and tells the longest tick and the memory. */
  | { readonly kind: "report" };

// Before the server's modules are loaded, as in the bundled command.
const { answering, fill, keyOf, makeNode, memoryText, PREFIX } = await import("../store/store-node.js");
const { SLAB_BYTES, SLABS } = await import("../../../host/kv/mvcc/slabs.js");

/** With its key and what the store adds, a million of them are 1 GiB. */
const VALUE = new Uint8Array(1016).fill(118);
/** What may stay of the memory of an empty store. */
const FEW_SLABS = 3;

let node: ReturnType<typeof makeNode> | undefined;
let turns: TickMonitor | undefined;

async function carryOut(order: Order): Promise<string> {
  if (order.kind === "start") {
    node = makeNode(order.own, order.members);
    await node.start();
    return "";
  }
  if (node === undefined) throw new Error(`"${order.kind}" came before the start`);
  switch (order.kind) {
    case "fill":
      await fill(node.store, order.keys, (number) => ({ key: keyOf(number), value: VALUE }));
      return "";
    case "catch up":
      return String(await answering(node.store));
    case "repeat":
      for (let done = 0; done < order.times; done++) await node.store.put({ key: keyOf(0), value: VALUE });
      return "";
    case "empty": {
      await node.store.deleteRange({ key: keyOf(1), end: PREFIX.end });
      // A compaction keeps what its revision has replaced.
      const { header } = await node.store.put({ key: keyOf(0), value: VALUE });
      await node.store.compact(header.revision, { physical: true });
      return "";
    }
    case "shrink":
      while (SLABS.bytes > FEW_SLABS * SLAB_BYTES) await sleep(100);
      return "";
    case "watch":
      turns = new TickMonitor();
      return "";
    case "report":
      turns?.stop();
      return `${turns === undefined ? "" : tickText(turns.take())}, memory ${memoryText()}`;
  }
}

process.on("message", async (order: Order) => process.send?.(await carryOut(order)));
process.on("disconnect", () => process.exit());
process.send?.("");
