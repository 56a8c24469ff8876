/**
 * `GET /v1/backup`: the whole state in the form of a snapshot, sent while the node continues to work. `metalraft
 * backup` writes it to a file, and any other client gets that file.
 */

import { badRequest } from "../../../http/http-error.js";
import type { BufferedResponse } from "../../../http/response.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { BACKUP_PATH, sendBackup, wantsStream } from "../../../port/routes/backup.js";
import { sealedBytes } from "../../../storage/snapshot/format.js";
import { sealedFile } from "../../../storage/snapshot/stream.js";
import type { BackupSource } from "../../cluster/backup-source.js";

export function backupRoute(source: BackupSource): Route {
  return { name: "backup", path: BACKUP_PATH, methods: { GET: (context) => backup(context, source) } };
}

async function backup(context: RequestContext, source: BackupSource): Promise<BufferedResponse> {
  expectParameters(context.target.query, []);
  await source.ready(context.deadline);
  await context.admit();
  return wantsStream(context) ? sendImage(context, source) : sendFile(context, source);
}

async function sendFile(context: RequestContext, source: BackupSource): Promise<BufferedResponse> {
  const backup = await source.takeMeasured(context.signal);
  if (backup === undefined) throw badRequest("the client has gone away");
  const { image, ...info } = backup;
  try {
    return await sendBackup(context, { ...info, bytes: sealedBytes(info.bytes) }, sealedFile(info, image));
  } finally {
    image.return();
  }
}

async function sendImage(context: RequestContext, source: BackupSource): Promise<BufferedResponse> {
  const { image, ...position } = source.take();
  try {
    return await sendBackup(context, position, image);
  } finally {
    image.return();
  }
}
