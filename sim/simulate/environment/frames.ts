/** Finds the user's code in a stack trace. */

/** The frames that a stack trace keeps: enough to get through a library to its caller. */
const TRACE_DEPTH = 30;
const SIMULATOR = /sim[\\/]simulate[\\/]((checks|cluster|environment|solo)[\\/]|maybe-async|lone-store)/;
/** Matches the frames of the library's wrappers around the user's functions and connections. */
const WRAPPER = /host[\\/](machine|wasm-machine)[\\/]/;
const FRAME_IN_FILE = /^\s+at (?!(.* \()?node:).*:\d+:\d+\)?$/;
const FUNCTION_NAME = /^\s+at [^(\\/]*?([^\s.<>[\]]+)(?: \[as .*?\])? \(/;
const FILE_NAME = /([^\\/(?]+)(?:\?[^\\/]*)?:\d+:\d+\)?$/;

export function captureTrace(): Error {
  return withTraceDepth(TRACE_DEPTH, () => new Error());
}

export function withTraceDepth<Result>(depth: number, work: () => Result): Result {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = depth;
  try {
    return work();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** The files and positions of the nearest callers of a function. It skips source maps, so it is cheap enough for every read. */
export function captureOrigin(callee: CallableFunction, depth: number): string {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const origin = { stack: "" };
  try {
    Error.stackTraceLimit = depth;
    Error.prepareStackTrace = (_, sites) =>
      sites.map((site) => `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`).join();
    Error.captureStackTrace(origin, callee);
    return origin.stack;
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

/** The package of the innermost frame, or else its function, or its file. Unlike a line, that outlasts an edit. */
export function ownerOf(trace: Error | undefined): string | undefined {
  const [frame = ""] = stackOf(trace);
  return libraryOf(trace) ?? (FUNCTION_NAME.exec(frame) ?? FILE_NAME.exec(frame))?.[1];
}

/** The name of the package that has the innermost frame; undefined for the user's own code. */
export function libraryOf(trace: Error | undefined): string | undefined {
  return /.*node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/.exec(stackOf(trace)[0] ?? "")?.[1];
}

/** The innermost frame of the simulated code, and if that is a library's, the frame that called the library. Each begins a new line. */
export function framesOf(error: unknown): string {
  const frames = stackOf(error);
  return [...new Set([frames[0], frames.find((frame) => !frame.includes("node_modules"))])].join("");
}

/** All frames of the simulated code, innermost first. */
export function stackOf(error: unknown): string[] {
  const frames: string[] = [];
  for (const line of String((error as Error | undefined)?.stack).split("\n")) {
    if (!FRAME_IN_FILE.test(line) || WRAPPER.test(line)) continue;
    if (!SIMULATOR.test(line)) frames.push(`\n  ${line.trim()}`);
    else if (frames.length > 0) break;
  }
  return frames;
}
