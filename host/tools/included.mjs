/**
 * Most packages that the sources use are part of this one, so that a program which embeds a node does not
 * install them. Each is a module in build/packages/, which the sources import as "#included/NAME" (package.json says where that is).
 * The module of a package under `dependencies` only re-exports it, so that a user's `npm audit` and `overrides` reach it.
 */

import { join } from "node:path";
import { ROOT } from "./process.mjs";

/**
 * Begins a bundle: packages written for require() look for it, and modules have none of their own. They ask it for
 * Node's own modules only, so any path will do where there is no URL: in a program that is bundled as CommonJS.
 * With a named import of `createRequire`, webpack would replace this `require` with one that finds nothing.
 */
export const REQUIRE = `import * as requireSource from "node:module";\nconst require = requireSource.createRequire(import.meta.url ?? "/");`;

export const INCLUDED_DIRECTORY = join(ROOT, "build/packages");

/**
 * @typedef {object} Source
 * @property {string} from The package, or one of its entry points.
 * @property {readonly string[]} [names] The exports that are used; by default, all.
 * @property {string} [types] Its declarations, below node_modules/, which are copied. Without them, a bundled package's types
 *   resolve only in a checkout, so they must not appear in what this package exports.
 * @property {boolean} [isPortable] Whether to take its variant for browsers, which runs everywhere.
 */

/** The sources of each module, by its name. @type {Readonly<Record<string, readonly Source[]>>} */
export const INCLUDED = {
  cborg: [{ from: "cborg" }, { from: "cborg/taglib" }],
  commander: [{ from: "commander", types: "commander/typings/index.d.ts" }],
  encoding: [{ from: "@exodus/bytes/encoding-browser.js", names: ["legacyHookDecode"], isPortable: true }],
  "eventsource-parser": [{ from: "eventsource-parser" }],
  "javascript-parser": [
    { from: "acorn", names: ["parse"] },
    { from: "acorn-walk", names: ["fullAncestor"] },
    { from: "eslint-scope", names: ["analyze"] },
  ],
  "lru-cache": [{ from: "lru-cache", names: ["LRUCache"] }],
  opentelemetry: [
    {
      from: "@opentelemetry/api",
      names: [
        "DiagLogLevel",
        "ROOT_CONTEXT",
        "SpanKind",
        "SpanStatusCode",
        "defaultTextMapGetter",
        "defaultTextMapSetter",
        "diag",
        "trace",
      ],
    },
    {
      from: "@opentelemetry/core",
      names: [
        "ExportResultCode",
        "W3CTraceContextPropagator",
        "getNumberFromEnv",
        "getStringFromEnv",
        "millisToHrTime",
      ],
    },
    { from: "@opentelemetry/exporter-trace-otlp-http", names: ["OTLPTraceExporter"] },
    {
      from: "@opentelemetry/resources",
      names: ["defaultResource", "detectResources", "envDetector", "resourceFromAttributes"],
    },
    {
      from: "@opentelemetry/sdk-trace-base",
      names: ["BasicTracerProvider", "BatchSpanProcessor", "ParentBasedSampler", "TraceIdRatioBasedSampler"],
    },
  ],
  pino: [{ from: "pino", types: "pino/pino.d.ts" }],
  "prom-client": [{ from: "prom-client", types: "prom-client/index.d.ts" }],
  protobuf: [
    { from: "@bufbuild/protobuf" },
    { from: "@bufbuild/protobuf/codegenv2" },
    { from: "@bufbuild/protobuf/wire" },
  ],
  sha2: [{ from: "@noble/hashes/sha2.js", names: ["sha256"] }],
  valibot: [{ from: "valibot" }],
  "valibot-json-schema": [{ from: "@valibot/to-json-schema", names: ["toJsonSchema"] }],
  yaml: [{ from: "yaml", names: ["isMap", "isScalar", "isSeq", "LineCounter", "parseDocument"] }],
};
