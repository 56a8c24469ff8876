/** A node of `npm run bench -- --follower`, in a process of its own. It answers each order with a text, when that is carried out. */

import { shortenPauses } from "../../host/cli/short-pauses.js";
import type { Place } from "./store-node.js";
import { TurnWatch, turnText } from "./turn-watch.js";

export type Order =
  | { readonly kind: "start"; readonly own: Place; readonly members: readonly Place[] }
  | { readonly kind: "fill"; readonly keys: number }
  /** Waits until the node has all that was written, and tells the number of its keys. */
  | { readonly kind: "catch up" }
  | { readonly kind: "watch" }
  /** Ends the watch, and tells the longest turn and the memory. */
  | { readonly kind: "report" };

// Before the server's modules are loaded, as in the bundled command.
shortenPauses();
const { answering, fill, keyOf, makeNode, memoryText } = await import("./store-node.js");

/** With its key and what the store adds, a million of them are 1 GiB. */
const VALUE = new Uint8Array(1016).fill(118);

let node: ReturnType<typeof makeNode> | undefined;
let turns: TurnWatch | undefined;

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
    case "watch":
      turns = new TurnWatch();
      return "";
    case "report":
      turns?.stop();
      return `${turns === undefined ? "" : turnText(turns.take())}, memory ${memoryText()}`;
  }
}

process.on("message", async (order: Order) => process.send?.(await carryOut(order)));
process.on("disconnect", () => process.exit());
process.send?.("");
