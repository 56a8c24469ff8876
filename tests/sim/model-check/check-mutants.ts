/** Cores with one safety rule removed, made from the sources by replacing one piece of text. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import asc from "assemblyscript/asc";
import { type CoreModule, compileCore } from "../../../host/core/module.js";
import { CORE_MUTANTS } from "../../../sim/mutants/core.js";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
/** A mutant is compiled for one search. Without a target, asc takes asconfig.json's `release`, whose optimizer takes ten seconds. */
const FLAGS = ["--target", "none"];

/** A rule that is removed. */
export interface Mutant {
  readonly name: string;
  /** Path from the root. */
  readonly file: string;
  /** Occurs there exactly once. */
  readonly text: string;
  readonly instead: string;
}

/** Removed rules that the search finds, each with a world in which that does damage, and with the rule that it breaks. */
export const FOUND: readonly (Mutant & { readonly world: object; readonly rule: string; readonly steps: number })[] = [
  {
    name: "votes twice in a term",
    file: "assembly/raft/election.ts",
    text: "(n.vote == 0) & ",
    instead: "",
    world: { nodes: 3, maxTerm: 1, maxLog: 1 },
    rule: "core invariants",
    steps: 8,
  },
  {
    name: "votes for a log that is not up to date",
    file: "assembly/raft/election.ts",
    text: "  return (lastTerm > n.lastTerm) | ((lastTerm == n.lastTerm) & (lastIndex >= n.last));",
    instead: "  return lastTerm + lastIndex + n.last + 1 > 0;",
    world: { nodes: 3, maxTerm: 2, maxLog: 2, storage: "sync" },
    rule: "leader completeness",
    steps: 12,
  },
  {
    name: "acknowledges before it is durable",
    file: "assembly/raft/outbox.ts",
    text: "  sendOutbox<Sink>(n, peer, length, true);\n}\n\n/** Writes the fields with which all replies",
    instead: "  sendOutbox<Sink>(n, peer, length, false);\n}\n\n/** Writes the fields with which all replies",
    world: { nodes: 2, maxTerm: 1, maxLog: 1 },
    rule: "durable before sent",
    steps: 8,
  },
  {
    name: "votes before that is durable",
    file: "assembly/raft/outbox.ts",
    text: "MessageFlag.GRANTED : 0, n.term, true);",
    instead: "MessageFlag.GRANTED : 0, n.term, false);",
    world: { nodes: 2, maxTerm: 1, maxLog: 1 },
    rule: "durable before sent",
    steps: 5,
  },
  {
    name: "counts half of the voters as a quorum",
    file: "assembly/raft/quorum.ts",
    text: "if (balance <= 0) return best;",
    instead: "if (balance < 0) return best;",
    world: { nodes: 2, maxTerm: 1, maxLog: 1 },
    rule: "nothing acknowledged is lost",
    steps: 2,
  },
  {
    name: "counts itself before its own write is durable",
    file: "assembly/raft/quorum.ts",
    text: "if (question == Question.HOLDS) return durableOn(n, peer);",
    instead: "if (question == Question.HOLDS) return peer.id == planOf(n).id ? n.last : peer.match;",
    world: { nodes: 2, maxTerm: 1, maxLog: 1, underWay: 1 },
    rule: "nothing acknowledged is lost",
    steps: 10,
  },
  {
    name: "truncates entries that are the leader's own",
    file: "assembly/raft/append.ts",
    text: "if (conflicts(n, index, entry)) {",
    instead: "if (index > n.commit) {",
    world: { nodes: 3, maxTerm: 1, maxLog: 2, storage: "sync" },
    rule: "nothing acknowledged is lost",
    steps: 12,
  },
  {
    name: "does not save a term without a vote",
    file: "assembly/raft/flush.ts",
    text: "(n.term != n.savedTerm) | (n.vote != n.savedVote)",
    instead: "n.vote != n.savedVote",
    world: { nodes: 3, maxTerm: 1, maxLog: 1 },
    rule: "durable before sent",
    steps: 8,
  },
  {
    name: "counts one side of a joint configuration",
    file: "assembly/raft/quorum.ts",
    text: "(set == MemberRole.OUTGOING) | (n.configurationFlags == 0)",
    instead: "n.members != 0",
    world: { nodes: 2, maxTerm: 1, maxLog: 3, storage: "sync", membership: "joint" },
    rule: "one change at a time",
    steps: 8,
  },
  {
    name: "begins a change while another one is pending",
    file: "assembly/raft/change.ts",
    text: "  if (n.configurationIndex > n.commit) return StatusCode.CHANGE_PENDING;\n",
    instead: "",
    // A leader that votes again before it was out is checked by what it knows of itself, which is not kept.
    world: { nodes: 3, maxTerm: 1, maxLog: 3, storage: "sync", membership: "single", changes: 2, selfCheck: false },
    rule: "one change at a time",
    steps: 9,
  },
  {
    name: "changes members before it has committed in its term",
    file: "assembly/raft/change.ts",
    text: "  if (!isReady(n)) return StatusCode.NOT_READY;\n",
    instead: "",
    world: { nodes: 2, maxTerm: 1, maxLog: 2, storage: "sync", membership: "single" },
    rule: "changes after a commit",
    steps: 6,
  },
  {
    name: "goes on by the old configuration",
    file: "assembly/raft/change.ts",
    text: "  activateLast(n);\n  markAppends(n);",
    instead: "  markAppends(n);",
    world: { nodes: 2, voters: 1, maxTerm: 1, maxLog: 2, storage: "sync", membership: "single" },
    rule: "nothing acknowledged is lost",
    steps: 4,
  },
];

/** Cores for which the search would prove nothing. */
export const UNFIT: readonly (Mutant & { readonly message: RegExp })[] = [
  {
    name: "treats one id unlike the others",
    file: "assembly/raft/election.ts",
    text: "(n.vote == 0) & ",
    instead: "(n.vote == 0) & (header.from != 2) & ",
    message: /depends on what the nodes are called/,
  },
  {
    name: "keeps state where there should be none",
    file: "assembly/raft/append.ts",
    text: "  n.lastHeard = n.now;",
    instead: "  n.lastHeard = n.now;\n  n.idleRounds++;",
    message: /is part of the state/,
  },
  {
    name: "reads what is taken for dead",
    file: "assembly/raft/election.ts",
    text: "(n.vote == 0) & ",
    instead: "(n.vote == 0) & (n.sharedNext < 0x100000000) & ",
    message: /depends on bytes that are taken for dead/,
  },
  {
    name: "lets a node that asks for pre-votes do less than others",
    file: "assembly/raft/election.ts",
    text: ": !sticky & upToDate;",
    instead: ": !sticky & upToDate & (n.role != Role.PRE_CANDIDATE);",
    message: /does what a node that asks for pre-votes cannot do/,
  },
  {
    name: "takes a denial for a vote",
    file: "assembly/raft/election.ts",
    text: "peer.vote = granted ? Vote.GRANTED : Vote.DENIED;",
    instead: "peer.vote = Vote.GRANTED;",
    message: /has an effect, and its message is taken for spent/,
  },
];

/**
 * The source that a mutant changes.
 * @throws if its text is not there exactly once
 */
export function sourceOf({ file, name, text }: Mutant): string {
  const source = readFileSync(join(ROOT, file), "utf8");
  if (source.split(text).length !== 2) throw new Error(`mutant "${name}": the text is not in ${file} exactly once`);
  return source;
}

/** Compiles a mutant of the core. */
export async function compileMutant(mutant: Mutant): Promise<CoreModule> {
  const { file, instead, name, text } = mutant;
  const source = sourceOf(mutant);
  let wasm: Uint8Array<ArrayBuffer> | null = null;
  const { error, stderr } = await asc.main(
    ["assembly/index.ts", "--baseDir", ROOT, "--outFile", "out.wasm", ...FLAGS],
    {
      readFile: (path, base) =>
        read(
          join(base, path),
          join(ROOT, file),
          source.replace(text, () => instead),
        ),
      writeFile: (path, contents) => {
        if (path === "out.wasm" && contents instanceof Uint8Array) wasm = new Uint8Array(contents);
      },
    },
  );
  if (error !== null || wasm === null) throw new Error(`mutant "${name}" does not compile: ${stderr.toString()}`);
  return compileCore(wasm);
}

/** Compiles one of the core's mutants. Only such as remove one piece of text can be named here. */
export function compileNamed(name: string): Promise<CoreModule> {
  const mutant = CORE_MUTANTS.find((known) => known.name === name);
  if (mutant === undefined || mutant.also !== undefined) throw new Error(`there is no mutant ${name} of one edit`);
  return compileMutant(mutant);
}

function read(path: string, mutated: string, source: string): string | null {
  if (path === mutated) return source;
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}
