/**
 * Bundles the `metalraft` command into build/program/: a few files in place of hundreds, because Node spends most of a start on
 * finding, reading and linking modules. Packages stay outside, and so do the modules in dist/, which workers start from.
 */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, join, relative, sep } from "node:path";
import { build } from "esbuild";
import { INCLUDED_DIRECTORY, REQUIRE } from "./included.mjs";
import { ROOT } from "./process.mjs";

const DIRECTORY = join(ROOT, "build/program");
/** The program's entry point; see host/cli/main.ts. */
const ENTRY = "main.js";

/**
 * An esbuild plugin that gives each bundled module the URL of its file in dist/. Modules find the core, the page and
 * other programs relative to that URL.
 * @type {import("esbuild").Plugin}
 */
const urlsOfModules = {
  name: "places of modules",
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const compiled = join(ROOT, "dist", relative(ROOT, path)).replace(/\.ts$/, ".js");
      const location = JSON.stringify(relative(DIRECTORY, compiled).split(sep).join("/"));
      const text = readFileSync(path, "utf8");
      return {
        contents: text.replaceAll("import.meta.url", `new URL(${location}, import.meta.url).href`),
        loader: "ts",
      };
    });
  },
};

/**
 * An esbuild plugin that leaves the `#included/` packages outside the bundle, in the files that dist/ uses too.
 * @type {import("esbuild").Plugin}
 */
const included = {
  name: "included packages",
  setup({ onResolve }) {
    const directory = relative(DIRECTORY, INCLUDED_DIRECTORY).split(sep).join("/");
    onResolve({ filter: /^#included\// }, ({ path }) => ({
      path: `${directory}/${basename(path)}.js`,
      external: true,
    }));
  },
};

/** Node's own modules whose import loads further ones. */
const REQUIRED = /^node:(crypto|http|https)$/;

/**
 * An esbuild plugin that loads the modules in `REQUIRED` with require(), which takes less time. An import of node:http
 * loads all that it may ever need, such as fetch() and HTTP/2.
 * @type {import("esbuild").Plugin}
 */
const required = {
  name: "required",
  setup({ onLoad, onResolve }) {
    onResolve({ filter: REQUIRED }, ({ kind, path }) =>
      kind === "require-call" ? { path, external: true } : { path, namespace: "required" },
    );
    onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require("${path}");`,
    }));
  },
};

const program = await build({
  entryPoints: { main: join(ROOT, "host/cli/command.ts") },
  outdir: DIRECTORY,
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  target: "node20",
  packages: "external",
  // Without this, esbuild turns a literal with \p{...} into a call of RegExp(), which runs on every use.
  supported: { "regexp-unicode-property-escapes": true },
  plugins: [urlsOfModules, included, required],
  banner: { js: REQUIRE },
  write: false,
});

/** The page of `metalraft machine serve`, which the command reads from beside itself. */
const PAGE = join(ROOT, "host/cli/machine/page");
const page = await build({
  entryPoints: ["page.html", "page.ts", "page.css"].map((name) => join(PAGE, name)),
  outdir: DIRECTORY,
  bundle: true,
  format: "esm",
  loader: { ".html": "copy" },
  write: false,
});
const outputFiles = [...page.outputFiles, ...program.outputFiles];

// A command that starts meanwhile finds whole files: the new ones have other names, and the entry comes last.
mkdirSync(DIRECTORY, { recursive: true });
const isEntry = (/** @type {{ path: string }} */ { path }) => basename(path) === ENTRY;
for (const { contents, path } of [...outputFiles.filter((file) => !isEntry(file)), ...outputFiles.filter(isEntry)]) {
  writeFileSync(path, contents);
}
const made = new Set(outputFiles.map(({ path }) => basename(path)));
for (const name of readdirSync(DIRECTORY)) if (!made.has(name)) await rm(join(DIRECTORY, name));
