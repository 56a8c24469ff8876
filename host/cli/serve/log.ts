/** The log of a node: one JSON object per line, on standard error. A node never waits for the reader of its log. */

import * as fs from "node:fs";
import { type Logger, pino } from "#included/pino";
import { codeOf } from "../../base/fs-errors.js";
import type { LOG_LEVELS } from "../flags/flags.js";
import { LineSink, type WriteSome } from "./line-sink.js";

const STANDARD_ERROR = 2;
/** ms that the last lines may take when the process ends. */
const LAST_LINES_MS = 500;
const { O_NOCTTY, O_NONBLOCK, O_WRONLY } = fs.constants;

export interface NodeLog {
  readonly log: Logger;
  /** Writes the last lines, and ends the process if nobody reads them: they would keep it alive. */
  end(): Promise<void>;
}

/**
 * Opens a node's log on standard error.
 * @param about the fields of every line
 * @param now returns further fields at the time when a line is written
 */
export function openLog(
  level: (typeof LOG_LEVELS)[number],
  about: Readonly<Record<string, unknown>>,
  now: () => Record<string, unknown> = () => ({}),
): NodeLog {
  const sink: LineSink = new LineSink({
    writeSome: writerOf(STANDARD_ERROR),
    onDropped: (lines) => log.warn({ lines }, "lines of this log are missing here: nobody read them in time"),
  });
  // The message of an error has that of its cause, which pino would add to it once more.
  const serializers = { err: pino.stdSerializers.errWithCause };
  const log = pino(
    { level, base: { ...about }, mixin: now, serializers },
    { write: (line: string) => sink.write(line) },
  );
  // Even if the process ends with an error.
  process.on("exit", () => writeRest(sink.takeRest()));
  const end = async () => {
    if (!(await sink.flush(LAST_LINES_MS))) process.exit();
  };
  return { log, end };
}

/** Returns a function that writes to a descriptor without ever waiting for it. */
function writerOf(descriptor: number): WriteSome {
  const isTerminal = fs.fstatSync(descriptor).isCharacterDevice();
  if (!isTerminal && !fs.fstatSync(descriptor).isFile()) {
    // A pipe or a socket: Node does not wait for those.
    process.stderr.on("error", () => undefined);
    return (bytes, done) => void process.stderr.write(bytes, (error) => done(error ?? null, bytes.length));
  }
  const own = isTerminal ? reopened(descriptor) : descriptor;
  return (bytes, done) => fs.write(own, bytes, (error, written) => done(error, written));
}

/**
 * Opens a terminal's descriptor again as non-blocking, because a terminal may be stopped (Ctrl-S). The new descriptor
 * does not affect other users of the terminal.
 */
function reopened(descriptor: number): number {
  try {
    return fs.openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    return descriptor;
  }
}

function writeRest(rest: Uint8Array): void {
  const deadline = performance.now() + LAST_LINES_MS;
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  for (let at = 0; at < rest.length && performance.now() < deadline; ) {
    try {
      at += fs.writeSync(STANDARD_ERROR, rest, at);
    } catch (error) {
      if (codeOf(error) !== "EAGAIN") return;
      Atomics.wait(sleeper, 0, 0, 10);
    }
  }
}
