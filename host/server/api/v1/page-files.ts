/**
 * The explorer's page: a few files, kept in memory from the first request on, so that a page and the files that it
 * loads are always from the same build.
 */

import { readdirSync, readFileSync } from "node:fs";
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { codeOf } from "../../../base/fs-errors.js";

/** Where the page may be: relative to host/server/api/v1/ in the sources, and to dist/host/server/api/v1/. */
const CANDIDATES = ["../../../../build/explorer/", "../../../../../build/explorer/"];
/** Written inside `new URL`, this would make webpack look for a file to bundle. */
const HERE = import.meta.url;
const INDEX = "index.html";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".wasm": "application/wasm",
  ".svg": "image/svg+xml",
};

/**
 * The page's content security policy. Whatever the keys or traces contain, it may only run its own code, and connect to
 * its own server.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self' 'wasm-unsafe-eval'",
  "worker-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

export interface PageFile {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export class PageFiles {
  readonly #files = new Map<string, PageFile>();

  /** @param directories where the page may be; the first one that has files counts */
  constructor(private readonly directories: readonly URL[] = CANDIDATES.map((candidate) => new URL(candidate, HERE))) {}

  /** A file by its path, "/" for the page itself; undefined if there is none. */
  get(path: string): PageFile | undefined {
    if (this.#files.size === 0) this.#read();
    return this.#files.get(path === "/" ? `/${INDEX}` : path);
  }

  /** Whether the page was built. */
  get isBuilt(): boolean {
    return this.get("/") !== undefined;
  }

  #read(): void {
    for (const directory of this.directories) {
      for (const name of filesOf(directory)) {
        const path = name.replaceAll("\\", "/");
        const type = TYPES[extname(path)];
        if (type === undefined) continue;
        // Only the page itself has the same name in every build.
        const caching = path === INDEX ? "no-cache" : "public, max-age=31536000, immutable";
        const headers = { "content-type": type, "cache-control": caching, "x-content-type-options": "nosniff" };
        this.#files.set(`/${path}`, {
          headers: path === INDEX ? { ...headers, "content-security-policy": POLICY } : headers,
          body: readFileSync(new URL(path, directory)),
        });
      }
      if (this.#files.size > 0) return;
    }
  }
}

function filesOf(directory: URL): string[] {
  try {
    return readdirSync(fileURLToPath(directory), { recursive: true, encoding: "utf8" });
  } catch (error) {
    if (codeOf(error) === "ENOENT") return [];
    throw error;
  }
}
