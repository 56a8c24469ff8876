/** The response to `GET /v1/backup`, at a server or a replica. */

import { TIMEOUT_HEADER } from "../../client/headers.js";
import { sendPieces, sendStream } from "../../http/backpressure.js";
import type { BufferedResponse } from "../../http/response.js";
import type { EntryPosition } from "../../traits/machine.js";
import { MAX_IDLE_MS } from "../cluster/idle-limit.js";
import type { RequestContext } from "../net/http/route.js";

export const BACKUP_PATH = "/v1/backup";
/** The response header with the log index of the backed-up state. */
export const INDEX_HEADER = "metalraft-index";
export const TERM_HEADER = "metalraft-term";
/**
 * The length of a replica's backup, because a proxy may drop or replace `Content-Length`. A server does not know the
 * length of its stream beforehand, but its state shows where it ends.
 */
export const BYTES_HEADER = "metalraft-bytes";

/**
 * Whether a request is that of `metalraft backup`, which makes the file itself from a bare stream. It always names a
 * time limit. Any other client gets the finished file.
 */
export function wantsStream(context: RequestContext): boolean {
  return context.header(TIMEOUT_HEADER) !== undefined;
}

export async function sendBackup(
  context: RequestContext,
  { bytes, index, term }: EntryPosition & { readonly bytes?: number },
  pieces: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<BufferedResponse> {
  const headers = {
    "content-type": "application/octet-stream",
    [INDEX_HEADER]: String(index),
    [TERM_HEADER]: String(term),
    ...(bytes !== undefined && { "content-length": String(bytes), [BYTES_HEADER]: String(bytes) }),
  };
  const { response } = context;
  // Socket buffers take megabytes, so the progress of a slow download shows only at long intervals.
  response.stalledReaderMs = MAX_IDLE_MS;
  const isWanted = context.begin({ ...headers, "cache-control": "no-store" });
  if (isWanted) await (Symbol.iterator in pieces ? sendPieces(response, pieces) : sendStream(response, pieces));
  return { status: 200, headers, body: "" };
}
