/** etcd's `Snapshot`: a backup in the format of `metalraft backup`, which `metalraft restore` reads. */

import { sealedBytes } from "../../../../storage/snapshot/format.js";
import { sealedFile } from "../../../../storage/snapshot/stream.js";
import { ROOT_ROLE } from "../../../auth/required-permissions.js";
import type { BackupSource } from "../../../cluster/backup-source.js";
import type { Call } from "../../../grpc/call.js";
import type { Draft } from "../../../protobuf/codec.js";
import type { SnapshotResponse } from "../messages.js";
import { ETCD_CLUSTER_VERSION } from "../version.js";
import type { Context } from "./context.js";

export async function* snapshot(
  context: Context,
  source: BackupSource,
  call: Call,
): AsyncGenerator<Draft<SnapshotResponse>> {
  await source.ready(context.limits(call).deadline);
  // The node may have learned of users while it waited.
  await context.admit(call, ROOT_ROLE);
  const { signal } = call;
  const { turns: slicer } = context.store.runtime;
  const backup = await source.takeMeasured(signal);
  if (backup === undefined) return;
  const { bytes, image, index, term } = backup;
  try {
    let remainingBytes = sealedBytes(bytes);
    const header = context.header(context.store.status().header);
    for (const blob of sealedFile({ index, term, bytes }, image)) {
      remainingBytes -= blob.length;
      yield { header, remainingBytes, blob, version: ETCD_CLUSTER_VERSION };
      if (!slicer.hasTime()) await slicer.next();
      if (signal.aborted) return;
    }
  } finally {
    image.return();
  }
}
