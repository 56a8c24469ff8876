/** The network between members. Each is reached through a relay, so that a test can drop a member's traffic. */

import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { FRAME_OVERHEAD_BYTES } from "../../../host/transport/tcp/frame.js";
import type { Lifetime } from "../../support/processes/lifetime.js";

/** The position of the sender's id in the hello, with which each connection begins. */
const SENDER_AT = FRAME_OVERHEAD_BYTES + 4;

export class Network {
  /** The id of the member that is cut off, or 0. */
  #cutOff = 0;
  /** The connections that have lost bytes. */
  readonly #broken = new Set<Socket>();

  async addRelay(id: number, port: number, memberPort: number, lifetime: Lifetime): Promise<void> {
    const relay = createServer({ noDelay: true }, (caller) => {
      const member = connect({ port: memberPort, host: "127.0.0.1", noDelay: true });
      let sender: number | undefined;
      const forward = (from: Socket, to: Socket) => {
        from.on("error", () => to.destroy()).on("close", () => to.end());
        from.on("data", (bytes: Buffer) => {
          if (from === caller) sender ??= bytes.readUInt32LE(SENDER_AT);
          if (this.#cutOff === id || this.#cutOff === sender) this.#broken.add(from);
          else to.write(bytes);
        });
      };
      forward(caller, member);
      forward(member, caller);
    });
    lifetime(() => relay.close());
    await once(relay.listen(port, "127.0.0.1"), "listening");
  }

  cutOff(id: number): void {
    this.#cutOff = id;
  }

  heal(): void {
    this.#cutOff = 0;
    for (const socket of this.#broken) socket.destroy();
  }
}
