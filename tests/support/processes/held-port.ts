/** Ports that a test keeps from others. */

import { once } from "node:events";
import { createServer } from "node:net";
import { onTestFinished } from "vitest";
import { eventually } from "./harness.js";
import { HOST } from "./http-client.js";

/** The TCP port that serves as the lock. */
const BOARDS_LOCK = 7401;
const LOCK_WAIT = { timeout: 240_000, pause: 200 };

/** Accepts connections until the test ends, and never responds. */
export async function holdPort(port: number): Promise<void> {
  // A node resets the connection of a request that timed out.
  const server = createServer((socket) => socket.on("error", () => undefined));
  await once(server.listen(port, HOST), "listening");
  onTestFinished(() => void server.close());
}

/** `metalraft boards` takes the first free UDP ports, also that of a board which is off. So its tests take turns. */
export async function lockBoardPorts(): Promise<void> {
  const lock = () =>
    holdPort(BOARDS_LOCK).then(
      () => true,
      () => undefined,
    );
  await eventually(`TCP port ${BOARDS_LOCK}, the lock of the boards' ports`, lock, LOCK_WAIT);
}
