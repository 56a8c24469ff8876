/** A node's log when nobody reads it. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";
import { LineSink, type WriteSome } from "../../../../host/cli/serve/line-sink.js";

const LOG = pathToFileURL(fileURLToPath(new URL("../../../../dist/host/cli/serve/log.js", import.meta.url)));

test("lines that have no room are dropped and counted, and the others come in order", async () => {
  const read: string[] = [];
  const dropped: number[] = [];
  let goOn: (() => void) | undefined;
  const writeSome: WriteSome = (bytes, done) => {
    goOn = () => {
      // Half of it at a time, as a pipe may do.
      const taken = Math.ceil(bytes.length / 2);
      read.push(Buffer.from(bytes.subarray(0, taken)).toString());
      done(null, taken);
    };
  };
  const sink = new LineSink({ writeSome, onDropped: (lines) => dropped.push(lines) });
  const line = (i: number) => `${String(i).padStart(9, "0")}${"x".repeat(990)}\n`;
  for (let i = 0; i < 2000; i++) sink.write(line(i));
  while (goOn !== undefined) {
    const step: () => void = goOn;
    goOn = undefined;
    step();
  }
  const lines = read.join("").split("\n").slice(0, -1);
  expect(lines.map((text) => Number(text.slice(0, 9)))).toEqual(lines.map((_, i) => i));
  expect(dropped).toEqual([2000 - lines.length]);
  expect(lines.length).toBeGreaterThan(900);
  expect(await sink.flush(0)).toBe(true);
});

test("lines wait until the disk of the log has room again", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let isFull = true;
  let read = "";
  const writeSome: WriteSome = (bytes, done) => {
    if (isFull) return done(Object.assign(new Error("no space left on device"), { code: "ENOSPC" }), 0);
    read += Buffer.from(bytes).toString();
    done(null, bytes.length);
  };
  const sink = new LineSink({ writeSome, onDropped: () => undefined });
  for (const line of ["a\n", "b\n"]) sink.write(line);
  await vi.advanceTimersByTimeAsync(5000);
  expect(read).toBe("");
  isFull = false;
  await vi.advanceTimersByTimeAsync(1000);
  expect(read).toBe("a\nb\n");
});

// On Windows, Node waits for a full pipe on standard error.
test.skipIf(process.platform === "win32")("a process whose log nobody reads goes on, and ends", async () => {
  const script = `
    const { openLog } = await import(${JSON.stringify(LOG.href)});
    const { end, log } = openLog("info", { node: 1 });
    for (let i = 0; i < 20000; i++) log.info("x".repeat(100));
    setTimeout(async () => { console.log("goes on"); await end(); }, 10);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: ["ignore", "pipe", "pipe"] });
  const [said] = await once(child.stdout, "data");
  expect(String(said)).toBe("goes on\n");
  const [code] = await once(child, "exit");
  expect(code).toBe(0);
});
