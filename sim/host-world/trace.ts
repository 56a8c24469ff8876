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
/** The most faults that a trace file may list. */
const MAX_INJECTIONS = 1_000_000;
/** The most clients that a trace file may ask for: far beyond real runs, but quick to handle. */
const MAX_CLIENTS = 1000;
const MAX_GROUPS = 100;
const MAX_BYTES = 100_000_000;
const MAX_KEYS = 1000;
const MAX_DRAWN = 1_000_000_000;

export interface HostTrace extends Plan {
  /** The run's settings, without the replacements for parts of the hosts, which are code. */
  readonly settings: Omit<HostSettings, keyof HostCode>;
  /** sha256 of the core that was run. */
  readonly core: string;
  /** Whether the trace has every fault of its run, so that the digest must match. Otherwise some were removed. */
  readonly exact: boolean;
  /** The digest of the run, on the core that was run. */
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
const byteCount = v.pipe(positive, v.maxValue(MAX_BYTES));

const settingsSchema = v.object({
  seed: whole,
  nodes: v.pipe(positive, v.maxValue(MAX_HOSTS)),
  steps: positive,
  faults: mix,
  hasBareMajority: v.exactOptional(v.boolean()),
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
      isImported: v.exactOptional(v.boolean()),
      isAimed: v.exactOptional(v.boolean()),
      isApplication: v.exactOptional(v.boolean()),
      keyBytes: v.exactOptional(positive),
      hasCarelessCaller: v.exactOptional(v.boolean()),
      startsEarlier: v.exactOptional(v.boolean()),
      hasVariedClients: v.exactOptional(v.boolean()),
      bundles: v.exactOptional(v.picklist(["founded", "adopted"])),
    }),
  ),
  line: v.exactOptional(v.object({ bytesPerMs: positive, roundTrip: whole, queueBytes: positive })),
  slowness: v.exactOptional(
    v.object({
      syncs: v.exactOptional(v.array(positive)),
      isUneven: v.exactOptional(v.boolean()),
      period: v.exactOptional(positive),
      pause: v.exactOptional(positive),
    }),
  ),
  transfers: v.exactOptional(v.object({ isDurable: v.boolean(), commandBytes: byteCount, stateBytes: byteCount })),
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

/** Formats a trace of the host world as the text of its file. */
export function formatHostTrace({ core, digest, end, exact, injections, rule, settings }: HostTrace): string {
  const faults = formatHostFaults(settings.faults);
  const header = { metalraftHostTrace: FORMAT, core, exact, digest, rule, end, settings: { ...settings, faults } };
  return `${[header, ...injections].map((line) => JSON.stringify(line)).join("\n")}\n`;
}

/** Parses the text of a trace of the host world. Throws a {@link TraceError} that names the bad line. */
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

/** Reads a trace of the host world from a file. Throws a {@link TraceError} if it is unreadable or no trace. */
export function readHostTrace(file: string): HostTrace {
  return parseHostTrace(readTraceFile(file), file);
}
