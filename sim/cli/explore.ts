/** `--explore`: shows a run in the explorer's page, on loopback, until you press Ctrl-C. */

import { spawn } from "node:child_process";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { readFile } from "../../host/base/text-file.js";
import { tell, UsageError } from "../../host/cli/process/output.js";
import { onStopSignals } from "../../host/cli/process/stop-signals.js";
import { wasmFile } from "../../host/core/wasm-file.js";
import { PageFiles } from "../../host/server/api/v1/page-files.js";
import { formatTrace, type Trace } from "../trace/index.js";

const HOST = "127.0.0.1";
/** The name under which the run's trace is served beside the explorer's page. */
const TRACE = "run.trace";
const CORE = "core.wasm";

/**
 * Checks that the explorer's page is built. Call this before a long run, which could not be shown otherwise.
 * @throws {UsageError} that says how to build it
 */
export function expectPage(): void {
  if (new PageFiles().isBuilt) return;
  throw new UsageError("the explorer is not built: run npm run explorer in a clone, and repeat this command there");
}

/**
 * Shows a trace in the explorer.
 * @param core the value of `--core`. The page runs a core itself, so any engine means the shipped core
 */
export function explore(trace: Trace, core: string): Promise<void> {
  return serveExplorer(`trace=${TRACE}&core=${CORE}`, {
    [TRACE]: ["application/jsonl", Buffer.from(formatTrace(trace))],
    [CORE]: ["application/wasm", readFile(core.endsWith(".wasm") ? core : wasmFile())],
  });
}

/**
 * Serves the explorer's page with further files beside it.
 * @param hash tells the page what to show
 */
export async function serveExplorer(
  hash: string,
  files: Readonly<Record<string, readonly [type: string, body: Uint8Array]>>,
): Promise<void> {
  const served = new Map(
    Object.entries(files).map(([name, [type, body]]) => [`/${name}`, { headers: { "content-type": type }, body }]),
  );
  const page = new PageFiles();
  const server = createServer((request: IncomingMessage, response: ServerResponse) => {
    const [path = "/"] = (request.url ?? "/").split("?");
    const file = served.get(path) ?? page.get(path);
    if (file === undefined) response.writeHead(404).end();
    else response.writeHead(200, { "cache-control": "no-store", ...file.headers }).end(file.body);
  });
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const stop = onStopSignals(() => process.exit(1));
  try {
    const url = `http://${HOST}:${(server.address() as AddressInfo).port}/#${hash}`;
    tell(`see it at ${url} (Ctrl-C ends it)`);
    openBrowser(url);
    await stop.requested;
  } finally {
    stop.dispose();
    await close(server);
  }
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

/** Opens the page on a desktop; elsewhere, the printed address must do. */
function openBrowser(url: string): void {
  const { env, platform, stdout } = process;
  const hasDesktop = platform !== "linux" || env["DISPLAY"] !== undefined || env["WAYLAND_DISPLAY"] !== undefined;
  if (!stdout.isTTY || !hasDesktop || env["SSH_CONNECTION"] !== undefined) return;
  const program = platform === "darwin" ? "open" : platform === "win32" ? "explorer" : "xdg-open";
  // It does not matter whether such a program exists, because the address was printed.
  spawn(program, [url], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
