/** Finds out which node listens at an address: exchanges hellos with it, and closes the connection. */

import { randomBytes } from "node:crypto";
import { type NodeId, TransportError } from "../../traits/transport.js";
import type { SocketAddress } from "../address.js";
import { Dialer } from "../dialer.js";
import type { CredentialSource } from "../tls/credentials.js";
import { verifyNodeId } from "../tls/node-name.js";
import { describeDistrust } from "../tls/trust.js";
import { encodeFrame, FRAME_KIND, FrameDecoder } from "./frame.js";
import { encodeHello, MAX_HELLO_BYTES, PROBE_NUMBER, PROTOCOL_VERSION } from "./hello.js";

const TIMEOUT_MS = 5000;
/** The length of a hello up to the end of the cluster's id. */
const MIN_HELLO_BYTES = 16;

export interface Greeting {
  readonly id: NodeId;
  readonly cluster: bigint;
  /** The local address of the connection to the node. */
  readonly localHost: string;
}

/** Exchanges hellos with the node at an address. Rejects with the socket's error, or a {@link TransportError}. */
export async function greet(
  address: SocketAddress,
  own: { readonly id: NodeId; readonly cluster: bigint; readonly tls: CredentialSource | undefined },
): Promise<Greeting> {
  const dialer = new Dialer(own.tls);
  const socket = dialer.connect(address);
  try {
    return await new Promise((resolve, reject) => {
      const fail = (reason: string) => reject(new TransportError(reason));
      const decoder = new FrameDecoder(MAX_HELLO_BYTES, (kind, hello) => {
        if (kind !== FRAME_KIND.hello || hello.length < MIN_HELLO_BYTES) return fail("no node listens there");
        const view = new DataView(hello.buffer, hello.byteOffset, hello.length);
        const id = view.getUint32(4, true);
        const problem = verifyNodeId(socket, id);
        if (problem !== undefined) return fail(`the node there ${problem}`);
        resolve({ id, cluster: view.getBigUint64(8, true), localHost: socket.localAddress ?? "" });
      });
      socket.setTimeout(TIMEOUT_MS, () => fail(`no node responds there within ${TIMEOUT_MS} ms`));
      socket.on("error", (error) => {
        const distrust = describeDistrust(socket);
        reject(distrust === undefined ? error : new TransportError(distrust, { cause: error }));
      });
      socket.on("close", () =>
        fail("it closed the connection without a hello: give all members the same secret or tls"),
      );
      socket.on("data", (chunk) => {
        if (decoder.push(chunk) !== undefined) fail("no node listens there");
      });
      dialer.whenOpen(socket, () => {
        const incarnation = randomBytes(8).readBigUInt64LE();
        const hello = encodeHello({
          version: PROTOCOL_VERSION,
          sender: own.id,
          cluster: own.cluster,
          incarnation,
          number: PROBE_NUMBER,
        });
        socket.write(encodeFrame(FRAME_KIND.hello, hello));
      });
    });
  } finally {
    socket.destroy();
    dialer.close();
  }
}
