/** The order in which a peer's addresses are tried. */

import { expect, test } from "vitest";
import { MemoryNetwork, MemoryTransport } from "../../../host/index.js";
import { AddressBook } from "../../../host/member/address-book.js";

function setUp(given: { id: number; address: string }[]) {
  const [dialled, connected, timers]: [string[], number[], (() => void)[]] = [[], [], []];
  const transport = Object.assign(new MemoryTransport(new MemoryNetwork(), 1), {
    addPeer: (_: number, address: string) => dialled.push(address),
    connectedPeers: () => connected,
  });
  const after = (_: number, task: () => void) => {
    timers.push(task);
    return () => undefined;
  };
  return { book: new AddressBook(transport, { after }, given), connected, dialled, timers };
}

test("the settings come first, both are tried while there is no connection, and a later change wins", () => {
  const { book, connected, dialled, timers } = setUp([{ id: 2, address: "given" }]);
  book.add(2, "stored");
  for (let failures = 1; failures <= 3; failures++) {
    book.unreachable(2);
    if (failures === 3) connected.push(2);
    timers.pop()?.();
  }
  book.add(2, "changed");
  expect(dialled).toEqual(["given", "stored", "given", "changed"]);
});

test("an address that is suggested during a connection is tried when that ends", () => {
  const { book, connected, dialled, timers } = setUp([]);
  book.add(2, "stored");
  connected.push(2);
  book.suggest(2, "suggested");
  expect(dialled).toEqual(["stored"]);
  connected.pop();
  book.unreachable(2);
  timers.pop()?.();
  expect(dialled).toEqual(["stored", "suggested"]);
});
