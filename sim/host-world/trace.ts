/**
 * Traces of the host world: the settings of a run, and every injected fault. A file of JSON lines: the header, then one
 * fault per line, in the order in which they were injected.
 */

import { writeFileSync } from "node:fs";
import * as v from "#included/valibot";
import { linesOf } from "../../host/base/text.js";
import { FaultListError } from "../base/fault-list.js";
import { readTraceFile } from "../trace/file.js";
import {
  capacitySchema,
  digest,
  parseHeader,
  parseLine,
  positive,
  sha256,
  TraceError,
  version,
  whole,
} from "../trace/json-lines.js";
import { ALL_FAULTS, formatHostFaults, parseHostFaults } from "./kernel/faults.js";
import type { Plan } from "./kernel/script.js";
import { DEPLOYMENTS } from "./servers/settings.js";
import { type HostCode, type HostSettings, MAX_HOSTS } from "./settings.js";

/** The version of the format that this code writes and reads. */
const FORMAT = 1;
/** Most faults of a file. */
const MAX_INJECTIONS = 1_000_000;
/** Limits for the settings in a file from elsewhere: far beyond real runs, but quick to handle. */
const MAX_CLIENTS = 1000;
const MAX_GROUPS = 100;
const MAX_KEYS = 1000;
const MAX_DRAWN = 1_000_000_000;

export interface HostTrace extends Plan {
  /** Replacements for parts of the hosts are code, and not in any file. */
  readonly settings: Omit<HostSettings, keyof HostCode>;
  /** sha256 of the core that was run. */
  readonly core: string;
  /** Whether it contains everything that the run did; then the digest must match its header. Otherwise faults were
   * removed by hand. */
  readonly exact: boolean;
  /** The known result on that core, and the first broken rule. */
  readonly digest: string;
  readonly rule: string | null;
}

const mix = v.pipe(
  v.string(),
  v.rawTransform(({ addIssue, dataset, NEVER }) => {
    try {
      return parseHostFaults(dataset.value);
    } catch (error) {
      if (!(error instanceof FaultListError)) throw error;
      addIssue({ message: error.message });
      return NEVER;
    }
  }),
);

const clientCount = v.pipe(whole, v.maxValue(MAX_CLIENTS));

const settingsSchema = v.object({
  seed: whole,
  nodes: v.pipe(positive, v.maxValue(MAX_HOSTS)),
  steps: positive,
  faults: mix,
  clients: v.pipe(positive, v.maxValue(MAX_CLIENTS)),
  keys: v.pipe(positive, v.maxValue(MAX_KEYS)),
  servers: v.exactOptional(
    v.object({
      deployment: v.picklist(DEPLOYMENTS),
      neighbours: v.pipe(whole, v.maxValue(MAX_HOSTS)),
      users: v.boolean(),
      large: v.boolean(),
      tickTime: v.pipe(positive, v.maxValue(MAX_DRAWN)),
      watchers: clientCount,
      lessees: clientCount,
      lockers: clientCount,
    }),
  ),
  replicas: v.exactOptional(
    v.object({
      isDurable: v.boolean(),
      isSqlite: v.exactOptional(v.boolean()),
      isAimed: v.exactOptional(v.boolean()),
      isApplication: v.exactOptional(v.boolean()),
      keyBytes: v.exactOptional(positive),
      hasCarelessCaller: v.exactOptional(v.boolean()),
      bundles: v.exactOptional(v.picklist(["founded", "adopted"])),
    }),
  ),
  groups: v.exactOptional(v.pipe(positive, v.maxValue(MAX_GROUPS))),
  thinking: positive,
  chaos: positive,
  segmentBytes: positive,
  snapshotEntries: whole,
  capacity: capacitySchema,
  sessions: v.object({
    maxSessions: whole,
    sessionLifetime: whole,
    maxResponses: whole,
    maxSessionBytes: whole,
    maxKeys: whole,
    keyLifetime: whole,
    keyPromise: whole,
    maxKeyBytes: whole,
  }),
});

const headerSchema = v.object({
  metalraftHostTrace: version(FORMAT),
  core: sha256,
  exact: v.boolean(),
  digest,
  rule: v.nullable(v.string()),
  end: v.object({ steps: whole, at: whole }),
  settings: settingsSchema,
});

const injectionSchema = v.object({
  fault: v.picklist(ALL_FAULTS),
  at: whole,
  node: whole,
  to: v.exactOptional(whole),
  outage: v.exactOptional(whole),
  nth: whole,
  draw: v.pipe(whole, v.maxValue(MAX_DRAWN)),
  what: v.exactOptional(v.string()),
});

/** A trace as text. */
export function formatHostTrace({ core, digest, end, exact, injections, rule, settings }: HostTrace): string {
  const faults = formatHostFaults(settings.faults);
  const header = { metalraftHostTrace: FORMAT, core, exact, digest, rule, end, settings: { ...settings, faults } };
  return `${[header, ...injections].map((line) => JSON.stringify(line)).join("\n")}\n`;
}

/** Reads a trace.
 * @throws {TraceError} that names the line */
export function parseHostTrace(text: string, name: string): HostTrace {
  const [first, ...lines] = linesOf(text);
  if (lines.length > MAX_INJECTIONS) {
    throw new TraceError(`${name} has ${lines.length} lines, but the limit is ${MAX_INJECTIONS}`);
  }
  const { metalraftHostTrace: _, ...header } = parseHeader(headerSchema, first, name, "metalraftHostTrace");
  const injections = lines.map((line) => parseLine(injectionSchema, line.text, `${name}, line ${line.number}`));
  return { ...header, injections };
}

export function writeHostTrace(file: string, trace: HostTrace): void {
  writeFileSync(file, formatHostTrace(trace));
}

/** @throws {TraceError} if the file cannot be read, or contains no trace */
export function readHostTrace(file: string): HostTrace {
  return parseHostTrace(readTraceFile(file), file);
}
