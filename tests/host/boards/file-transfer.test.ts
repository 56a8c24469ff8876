/** A file in chunks between Node members, by seeds on a virtual clock. */

import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { FileTransfer } from "../../../host/boards/deployment/file-transfer.js";
import { identityOf } from "../../../host/wasm-machine/file.js";

/** The delays in ms with which the copies of a datagram arrive. */
const fates = fc.array(fc.array(fc.nat(700), { maxLength: 2 }), { minLength: 1, maxLength: 200 });
const files = fc.uint8Array({ minLength: 1, maxLength: 5000, size: "max" });

it("gets the whole file under lost, doubled and late datagrams, beside peers that lack it or have a damaged one", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const property = fc.property(files, fates, fc.constantFrom(2, 3, 4, 5), (file, delays, source) => {
    const held = [undefined, file.map((byte) => byte ^ 1), file.subarray(1), file];
    const members = new Map<number, FileTransfer>();
    const send = (to: number, message: Uint8Array) => {
      for (const delay of delays.pop() ?? [1]) setTimeout(() => members.get(to)?.received(message), delay);
    };
    for (const id of [1, 2, 3, 4, 5])
      members.set(
        id,
        new FileTransfer({ id, cluster: 1n, send, peers: () => [2, 3, 4, 5], bytesOf: () => held[id - 2] }),
      );
    const results: Uint8Array[] = [];
    members.get(1)?.fetch(identityOf(file), source, (bytes) => results.push(Uint8Array.from(bytes)));
    vi.runAllTimers();
    expect(results).toEqual([file]);
  });
  fc.assert(property, { seed: 1, numRuns: 40 });
});
