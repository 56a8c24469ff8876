/** Backups of a simulated cluster: taken over HTTP, and restored by the production code. */

import { TIMEOUT_HEADER } from "../../../host/client/headers.js";
import { INDEX_HEADER, TERM_HEADER } from "../../../host/port/routes/backup.js";
import type { MemberSpec } from "../../../host/server/lifecycle/cluster-spec.js";
import { restoreDirectory } from "../../../host/server/lifecycle/restore.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import type { ApiClient } from "./api-client.js";
import type { ServerProcess } from "./process.js";
import { CLUSTER_NAME } from "./settings.js";

/** The headers with which `metalraft backup` asks for the bare image. */
const AS_COMMAND = { [TIMEOUT_HEADER]: "5000" };

export interface Backup {
  readonly index: number;
  readonly term: number;
  readonly image: Uint8Array;
}

/** Asks members until one gives a backup. */
export function takeBackup(api: ApiClient): Promise<Backup> {
  return api.retry(async () => {
    const outcome = await api.request("GET", "/v1/backup", { headers: AS_COMMAND });
    if (outcome.kind !== "answer" || outcome.response.status !== 200) return undefined;
    const { body: image, headers } = outcome.response;
    return { index: Number(headers[INDEX_HEADER]), term: Number(headers[TERM_HEADER]), image };
  });
}

/** Fills the directory of a new cluster's only member. */
export async function restoreBackup(
  process: ServerProcess,
  backup: Backup,
  data: string,
  member: MemberSpec,
): Promise<void> {
  const { image, index, term } = backup;
  const state = { info: { index, term, bytes: image.length }, pieces: () => [Uint8Array.from(image)] };
  await restoreDirectory(state, { cluster: CLUSTER_NAME, data, members: [member] }, member, process);
}

/** Deletes a file, or all files below a path. The simulated disk has no directories. */
export async function deleteTree(fileSystem: FileSystem, path: string): Promise<void> {
  const at = path.lastIndexOf("/");
  if (fileSystem.list(path.slice(0, at)).includes(path.slice(at + 1))) await fileSystem.remove(path);
  for (const name of fileSystem.list(path)) await fileSystem.remove(`${path}/${name}`);
}
