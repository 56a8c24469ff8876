/** The parsers of this project that read bytes from disks, other nodes or clients, by their names for `npm run fuzz`. */

import { batches } from "./call-targets.js";
import { codec } from "./codec-target.js";
import { backupImages, backups, groupHeads, groupLog, log } from "./file-targets.js";
import type { Target } from "./fuzzer.js";
import { commands, snapshots } from "./store-targets.js";
import { gatewayJson, grpc, http2Resets, peerMessages, tcpFrames } from "./wire-targets.js";

export const TARGETS: Readonly<Record<string, Target>> = {
  log,
  "group-log": groupLog,
  "group-heads": groupHeads,
  snapshots,
  backups,
  "backup-images": backupImages,
  commands,
  codec,
  batches,
  "tcp-frames": tcpFrames,
  "peer-messages": peerMessages,
  grpc,
  "gateway-json": gatewayJson,
  "http2-resets": http2Resets,
};
