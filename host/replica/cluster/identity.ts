/** Replicas agree on their cluster's identity by an entry of the log. */

import { encodeData } from "../../machine/codec.js";
import { IdentityMonitor } from "../../node/monitors/identity-monitor.js";
import type { ProgramContext } from "../context.js";
import { EntryKind, encodeEntry } from "../state/entry.js";

/** Makes the monitor that agrees on the cluster's identity. `proposeEntry` resolves when the entry is committed. */
export function monitorIdentity(
  { interpreter, node, queue, record, runtime }: ProgramContext,
  proposeEntry: (entry: Uint8Array) => Promise<void>,
): IdentityMonitor {
  const propose = async (identity: bigint, replaces: bigint) => {
    await proposeEntry(encodeEntry(EntryKind.IDENTIFY, encodeData([identity, replaces])));
    await queue.drained();
  };
  return new IdentityMonitor({
    node,
    store: record,
    log: { isSupported: () => true, applied: () => interpreter.identity, propose },
    runtime: {
      after: (ms, task) => runtime.after(ms, task),
      randomBytes: (length) => Uint8Array.from({ length }, () => runtime.random() * 256),
    },
  });
}
