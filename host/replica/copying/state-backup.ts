/** A backup of the state as it is, without a snapshot and without the word of a leader. */

import { encodeConfiguration } from "../../core/configuration.js";
import type { Machine, StateStore } from "../../machine/machine.js";
import { encodeLabel } from "../../member/backup-label.js";
import type { NodeId } from "../../traits/transport.js";
import { backupOwnerOf } from "../parts.js";
import type { Interpreter } from "../state/interpreter.js";

/** Yields a backup of the present state, which must not change until the last piece is read. */
export async function* backupOfState(
  id: NodeId,
  machine: Machine,
  interpreter: Pick<Interpreter, "snapshotHead">,
  store: StateStore,
): AsyncGenerator<Uint8Array> {
  yield* [encodeLabel(backupOwnerOf(machine)), encodeConfiguration([{ id }])];
  yield* interpreter.snapshotHead();
  yield* store.snapshot(() => undefined);
}
