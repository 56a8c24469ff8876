/** The fuzz target for the route of batches, with a replica behind it. */

import { equal, ok } from "node:assert/strict";
import { CBOR_TYPE, Path, type Reply } from "../../host/client/replica/protocol.js";
import { callHandler, defineMachine, startReplica } from "../../host/index.js";
import { decodeData, encodeData } from "../../host/machine/codec.js";
import type { RunningReplica } from "../../host/replica/replica.js";
import type { Target } from "./fuzzer.js";

const SESSION = 7;
const machine = defineMachine({
  name: "fuzzed",
  initial: () => ({}),
  commands: {
    echo: (_, input) => input,
    raise(_, input) {
      throw input;
    },
  },
});

const batchOf = (...commands: [name: string, input: unknown, key: string | null][]) =>
  encodeData({
    session: SESSION,
    lowest: 1,
    commands: commands.map(([name, input, key], at) => [at + 1, name, encodeData(input), key]),
  });

/** Any body gets a response of the protocol, and the replica goes on. Each has a new replica, so that a finding repeats by itself. */
export const batches: Target = {
  samples: () => [
    batchOf(["echo", { list: [1, "two", 3n], at: new Date(0) }, null], ["echo", new Map([[1, new Set([2])]]), "key"]),
    batchOf(["raise", { code: { toString: 1 }, name: null }, null], ["missing", Uint8Array.of(1), null]),
  ],
  async parse(input) {
    const replica = await startReplica(machine, { onNotice: () => undefined });
    try {
      await (replica as unknown as RunningReplica).calls.openSession(SESSION, {});
      const init = { method: "POST", headers: { "content-type": CBOR_TYPE }, body: new Uint8Array(input) };
      const response = await callHandler(replica, { calls: true, authorize: () => true, exposeErrors: true })(
        new Request(`http://localhost${Path.BATCH}`, init),
      );
      const reply = decodeData(new Uint8Array(await response.arrayBuffer())) as Reply;
      if ("result" in reply) for (const each of reply.result as Reply[]) checkReply(each);
      else equal(reply.status, 400);
      equal(await replica.commands.echo(1), 1);
      return response.ok;
    } finally {
      await replica.stop();
    }
  },
};

function checkReply(reply: Reply): void {
  if ("result" in reply) return;
  // A fault of the server would pass for an error of the handler, but `raise` throws no Error.
  if (reply.status === 409) ok("value" in (reply.thrown ?? {}), reply.message);
  else ok([400, 404, 410, 422, 504].includes(reply.status), reply.message);
}
