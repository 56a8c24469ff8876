/** A further address of a server, at which a test sees the traffic of one client and can cut it off. */

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Lifetime } from "../../support/processes/lifetime.js";

export class Relay {
  address = "";
  /** While it is set, connections are accepted and all bytes are lost. */
  isSilent = false;
  /** Is called with the number of bytes so far, in both directions, before the latest ones are passed on. */
  onTraffic: (bytes: number) => void = () => undefined;
  bytes = 0;
  readonly #sockets = new Set<Socket>();

  private constructor(private readonly target: string) {}

  static async start(port: number, lifetime: Lifetime): Promise<Relay> {
    const relay = new Relay(`127.0.0.1:${port}`);
    const server = createServer({ noDelay: true }, (client) => {
      const target = connect({ port, host: "127.0.0.1", noDelay: true });
      relay.#forward(client, target);
      relay.#forward(target, client);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    relay.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    lifetime(() => {
      server.close();
      relay.reset();
    });
    return relay;
  }

  /** Closes the present connections. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on("error", () => undefined).on("close", () => to.end());
    from.on("data", (bytes: Buffer) => {
      this.bytes += bytes.length;
      this.onTraffic(this.bytes);
      // A client that learned the server's own address would fail over to it. Both ports have five digits.
      if (!this.isSilent) to.write(bytes.toString("latin1").replaceAll(this.target, this.address), "latin1");
    });
  }
}
