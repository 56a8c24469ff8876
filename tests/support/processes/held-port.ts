/** A port that another program has taken. */

import { once } from "node:events";
import { createServer } from "node:net";
import { onTestFinished } from "vitest";
import { HOST } from "./http-client.js";

/** Accepts connections until the test ends, and never responds. */
export async function holdPort(port: number): Promise<void> {
  // A node resets the connection of a request that timed out.
  const server = createServer((socket) => socket.on("error", () => undefined));
  await once(server.listen(port, HOST), "listening");
  onTestFinished(() => void server.close());
}
