/** The exports of `metalraft/server`. */

export { type MemoryServer, type MemoryServerOptions, startServer } from "./start-server.js";
