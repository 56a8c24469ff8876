import { describe, expect, it } from "vitest";
import { CBOR_SEQUENCE_TYPE, CBOR_TYPE, type Reply } from "../../../host/client/replica/protocol.js";
import { MemoryNetwork } from "../../../host/index.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { until } from "../../support/clocks.js";
import { ADAPTERS, replyOf, serve } from "./adapters.js";

/** More than the buffers of a socket take. */
const LARGE = 12 << 20;
const STARTED = { accept: CBOR_SEQUENCE_TYPE };

describe.each(ADAPTERS)("a result at %s", (adapter) => {
  it.each([CBOR_TYPE, "application/json"])(
    "in %s is charged until it is read, or its reader leaves",
    async (accept) => {
      const { budget, post } = await serve(adapter);
      const read = await post("queries/padded", LARGE, { accept });
      expect(budget.held).toBeGreaterThan(LARGE);
      expect((await read.arrayBuffer()).byteLength).toBe(Number(read.headers.get("content-length")));
      await until(() => budget.held === 0);
      const left = await post("commands/pad", LARGE, { accept });
      expect(budget.held).toBeGreaterThan(LARGE);
      await left.body?.cancel();
      await until(() => budget.held === 0);
    },
  );

  it("without room gets a status, and small ones are still served", async () => {
    const { budget, post } = await serve(adapter);
    const { result: session } = (await replyOf(post("sessions"))) as { result: number };
    while (budget.tryTake(32 << 10) && budget.held < 0.9 * budget.limit);
    const { held } = budget;
    expect(await replyOf(post("queries/padded", 1 << 20))).toMatchObject({ status: 503, definite: true });
    expect(await replyOf(post("commands/pad", 1 << 20))).toMatchObject({ status: 504, definite: false });
    const commands = [
      [1, "pad", encodeData(1 << 20), null],
      [2, "write", encodeData("a"), null],
    ];
    const json = await post("commands", { session, lowest: 1, commands }, { accept: "application/json" });
    expect(await json.json()).toMatchObject({ result: [{ status: 503 }, { result: "nobody" }] });
    await until(() => budget.held === held);
  });

  it("follows the acknowledgement of its query, and so does a failure", async () => {
    const { post } = await serve(adapter);
    const replies = [3, 2 ** 40].map(async (length) => {
      const response = await post("queries/padded", length, STARTED);
      const bytes = new Uint8Array(await response.arrayBuffer());
      expect([response.status, response.headers.get("content-type"), bytes[0]]).toEqual([
        200,
        CBOR_SEQUENCE_TYPE,
        0xf6,
      ]);
      return decodeData(bytes.subarray(1)) as Reply;
    });
    expect(await Promise.all(replies)).toMatchObject([{ result: "0  " }, { status: 409 }]);
  });

  it("is not announced by a member without a leader", async () => {
    const { post } = await serve(adapter, {}, { id: 1, network: new MemoryNetwork(), members: { 1: "a", 2: "b" } });
    expect((await post("queries/notes", undefined, { ...STARTED, "metalraft-timeout": "5" })).status).toBe(503);
  });
});
