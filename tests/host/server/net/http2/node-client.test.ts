/** Another implementation of HTTP/2, Node's own client, understands this one. */

import { once } from "node:events";
import { type ClientSessionOptions, connect } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { Http2Connection } from "../../../../../host/server/net/http2/connection.js";
import { encodeFields } from "../../../../../host/server/net/http2/hpack/encoder.js";

const SEED = 7541;

/** A server that answers with what it got: the fields beginning with "x-" as trailers, and the body. */
async function connectToEcho(options: ClientSessionOptions = {}) {
  const server = createServer((socket) => {
    new Http2Connection(socket, {
      request: (stream) => {
        const own = Object.entries(stream.headers).filter(([name]) => name.startsWith("x-"));
        const trailers = encodeFields(Object.fromEntries(own) as Record<string, string>);
        stream.respond(encodeFields({ ":status": "200" }));
        stream.receive((piece, isLast) => {
          stream.write(piece);
          stream.used(piece.length);
          if (isLast) stream.end(trailers);
        });
      },
      failed: (error) => {
        throw error;
      },
      closed: () => undefined,
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, options);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  return async (fields: Record<string, string>, body: Uint8Array) => {
    const stream = client.request({ ":method": "POST", ":path": "/", ...fields });
    const trailers = once(stream, "trailers");
    stream.end(body);
    const pieces: Buffer[] = [];
    for await (const piece of stream) pieces.push(piece);
    const [told] = await trailers;
    return { trailers: Object.fromEntries(Object.entries(told)), body: Buffer.concat(pieces) };
  };
}

/** All letters that a value may have, as a client sends them: many in the Huffman code. */
const VALUE = fc
  .array(
    fc.integer({ min: 0x21, max: 0xff }).filter((code) => code !== 0x7f),
    { minLength: 1, maxLength: 60 },
  )
  .map((codes) => String.fromCharCode(...codes));
const FIELDS = fc.dictionary(fc.stringMatching(/^x-[a-z0-9]{1,8}$/), VALUE, { minKeys: 1, maxKeys: 5 });

test.each([
  ["with a table for headers", {}],
  ["without", { settings: { headerTableSize: 0 } }],
])("headers and bodies arrive as they are, %s", async (_, options) => {
  const ask = await connectToEcho(options);
  await fc.assert(
    fc.asyncProperty(FIELDS, fc.uint8Array({ maxLength: 100 }), async (fields, body) => {
      expect(await ask(fields, body)).toEqual({ trailers: fields, body: Buffer.from(body) });
    }),
    { seed: SEED, numRuns: 100 },
  );
});

test("many long requests at a time arrive whole, beyond all windows", async () => {
  const ask = await connectToEcho({ maxSessionMemory: 1000 });
  const bodies = Array.from({ length: 8 }, (_, i) => Buffer.alloc(3_000_000 + i, `${i} and more `));
  const answers = await Promise.all(bodies.map((body, i) => ask({ "x-number": `${i}` }, body)));
  expect(answers.map(({ trailers }) => trailers["x-number"]).join("")).toBe("01234567");
  expect(answers.every(({ body }, i) => body.equals(bodies[i] as Buffer))).toBe(true);
});
