/** Boards and servers that encrypt their datagrams: with one key, with a new one, and with members that have none yet. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { Board, boardIsBuilt } from "../../support/processes/board.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";
import { freePorts } from "../../support/processes/ports.js";

/** A bound on hanging, in ms. */
const TIMEOUT_MS = 60_000;
const newKey = () => randomBytes(32).toString("hex");

describe.skipIf(!boardIsBuilt)("with a key for datagrams", () => {
  it(
    "a server and two boards agree, also after restarts and with a new key",
    async () => {
      const datagramKey = join(temporaryDirectory(), "datagrams.key");
      const [old, next] = [newKey(), newKey()];
      writeFileSync(datagramKey, `${old}\n`);
      const cluster = await ServeCluster.mixed("server", "board", "board");
      const kept = new Kept(cluster);
      await Promise.all([1, 2, 3].map((id) => cluster.start(id, { first: [1, 2, 3], datagramKey })));
      await kept.write("old-key", "yes");
      // The server reads the file again by itself, boards when they start.
      for (const keys of [[old, next], [next, old], [next]]) {
        writeFileSync(datagramKey, keys.join("\n"));
        for (const id of [2, 3]) {
          await cluster.kill(id);
          await cluster.start(id);
          await cluster.settled([1, 2, 3]);
        }
        await kept.write(`keys-${keys.indexOf(next)}-${keys.length}`, "yes");
      }
      await kept.expectOn([1, 2, 3]);
    },
    TIMEOUT_MS,
  );

  it(
    "a board without it is not heard, unless the others are told to",
    async () => {
      const datagramKey = join(temporaryDirectory(), "datagrams.key");
      writeFileSync(datagramKey, newKey());
      const cluster = await ServeCluster.mixed("board", "board", "board");
      const first = [1, 2, 3];
      await Promise.all(first.map((id) => cluster.start(id, { first, datagramKey })));
      await cluster.onConsole(first, "put founded yes");
      await cluster.kill(3);
      await cluster.start(3, { first });
      const [sealed, plain] = [[1, 2].map((id) => cluster.firmware(id)), cluster.firmware(3)];
      await cluster.onConsole([1, 2], "put key value");
      expect(await plain.ask("local key")).toBe("none");
      const says = (board: Board, reason: RegExp) =>
        eventually(String(reason), () => (reason.test(board.log) ? true : undefined));
      await says(plain, /this node has no key/);
      await Promise.all(sealed.map((board) => says(board, /not encrypted, as this cluster's are/)));

      for (const board of sealed) await board.kill();
      await Promise.all([1, 2].map((id) => cluster.start(id, { first, datagramKey, flags: ["--unsealed-too"] })));
      await cluster.onConsole(first, "put key value");
      await eventually("the third board", async () =>
        (await plain.ask("local key")).startsWith("value") ? true : undefined,
      );
    },
    TIMEOUT_MS,
  );

  it("a board says what is wrong with the file", async () => {
    const directory = temporaryDirectory();
    const [port = 0] = await freePorts(1);
    const datagramKey = join(directory, "datagrams.key");
    const board = new Board({ id: 1, cluster: 5n, port, flash: join(directory, "flash"), datagramKey });
    await expect(board.start()).rejects.toThrow(`--datagram-key ${datagramKey}: No such file`);
    writeFileSync(datagramKey, "secret");
    await expect(board.start()).rejects.toThrow("a key has 64 hexadecimal digits");
  });
});
