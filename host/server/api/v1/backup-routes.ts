/**
 * `GET /v1/backup`: the whole state in the form of a snapshot, sent while the node continues to work. `metalraft
 * backup` writes it to a file.
 */

import type { BufferedResponse } from "../../../http/response.js";
import { expectParameters } from "../../../port/net/http/request-target.js";
import type { RequestContext, Route } from "../../../port/net/http/route.js";
import { BACKUP_PATH, sendBackup } from "../../../port/routes/backup.js";
import type { BackupSource } from "../../cluster/backup-source.js";

export function backupRoute(source: BackupSource): Route {
  return { name: "backup", path: BACKUP_PATH, methods: { GET: (context) => backup(context, source) } };
}

async function backup(context: RequestContext, source: BackupSource): Promise<BufferedResponse> {
  expectParameters(context.target.query, []);
  await source.ready(context.deadline);
  await context.admit();
  const { image, ...position } = source.take();
  try {
    return await sendBackup(context, position, image);
  } finally {
    image.return();
  }
}
