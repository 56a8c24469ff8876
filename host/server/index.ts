/** The exports of `metalraft/server`. */

export {
  type MemoryServer,
  type MemoryServerOptions,
  type RunningServer,
  type ServerMember,
  type ServerOptions,
  startServer,
} from "./start-server.js";
export type { ServerTuning } from "./tuning.js";
