/** For each invariant of replicas, a mutant that breaks it. */

import { INVARIANTS } from "../../host-world/ledger/invariants.js";
import type { Edit, HostMutant } from "../mutant.js";
import { FOUND_BY_REPLICAS } from "./replica.js";

const ACTIVATIONS = "upgrades/failed-activations";
const INTERPRETER = "state/interpreter";
const REPLACEMENT = "copying/state-replacement";
const RESYNC = "divergence/resync";

function edit(file: string, text: string, instead = ""): Edit {
  return { file: `host/replica/${file}.ts`, text, instead };
}

const EDITS: Readonly<Record<keyof typeof INVARIANTS, readonly [Edit, ...Edit[]]>> = {
  "activations-wait-for-all": [edit("upgrades/upgrades", " && this.#awaited(this.#release).length === 0")],
  "cancelled-by-all": [edit(ACTIVATIONS, 'failureOf(status) === "cancelled"', "failureOf(status) !== undefined")],
  "cancelled-or-passed": [edit(ACTIVATIONS, '"stands");\n        return false;', '"stands");\n        return true;')],
  "failures-stay": [edit(ACTIVATIONS, "...record.facts.failedActivations, ")],
  "results-are-durable": [edit(ACTIVATIONS, "isNoted ? index : Math.min(index, migratedAt - 1)", "index")],
  "migrations-are-noted": [edit("guards", "this.failedActivations.notePass(index)", "void index")],
  "versions-are-final": [edit(INTERPRETER, "this.#formerRelease = before;")],
  "cancellations-need-a-copy": [edit(INTERPRETER, "this.resumedAt = Math.max(this.resumedAt, index);")],
  "bundles-outlast-snapshots": [edit("upgrades/bundle-guard", "base < until", "index <= until")],
  "rules-are-durable": [
    edit("state/skip-rules", "await this.record.durable?.();"),
    edit("faulty-code/skip-agreement", "record.durableFacts.skipRules", "record.facts.skipRules"),
  ],
  "skips-stay": [edit("state/skips", ", ...select(this.all, (index) => index > last)")],
  "verdicts-bind": [edit("faulty-code/skip-agreement", 'if (verdict === "finished") return;')],
  "orders-advance": [edit(RESYNC, "one.unsaved.filter((id) => other.unsaved.includes(id))", "other.unsaved")],
  "members-finish-themselves": [edit(RESYNC, "(member) => member !== id) })", "(member) => member > id) })")],
  "resyncs-leave-no-old-state": [edit(REPLACEMENT, "node.renewSnapshot()", "node.snapshot()")],
  "resyncs-end-with-a-copy": [
    edit(RESYNC, "while (this.#isPending && !this.hasCopy)", "while (this.#isPending && interpreter.resumedAt === 0)"),
    edit(RESYNC, " && (this.hasCopy || !this.#isPending)"),
  ],
  "copies-follow-the-record": [
    edit(RESYNC, "await record.update({ backedUpFor: number }).catch(() => undefined);"),
    edit(RESYNC, "!this.#canBackUp || record.facts.backedUpFor !== undefined", "true"),
  ],
  "sources-save-first": [edit("copying/state-transfer", "record.facts.resync?.unsaved.includes(id)", "false")],
  "resyncs-settle-differences": [edit(RESYNC, "this.edits.forget();")],
  "wrong-states-are-unused": [edit("guards", "copying: previous.fault ?? resync.fault", "copying: previous.fault")],
  "wrong-outcomes-are-dropped": [edit(REPLACEMENT, "journal.clear();")],
  "copied-stores-are-noted": [edit(REPLACEMENT, "await recordCopiedStore(", "void recordCopiedStore(")],
  "copies-get-a-snapshot": [edit(REPLACEMENT, "() => node.snapshot()", "async () => 0")],
  "joins-are-noted-once": [edit("copying/earlier-programs", " || record.facts.joinedAt !== undefined")],
  "joiners-have-a-state": [
    edit("copying/earlier-programs", "mustCopy = index > interpreter.heldIndex", "mustCopy = false"),
  ],
  "index-decides-state": [edit(INTERPRETER, "this.#time = head.time;")],
  "sessions-are-private": [edit("calls/submitter", " || nonce !== this.#nonce")],
  "timers-see-the-whole-log": [edit("calls/scheduler", "this.#leads() && node.status.applied < lastIndex", "false")],
  "positions-are-ordered": [edit("guards", "Math.max(interpreter.resumedAt, Math.min(", "Math.max(0, Math.min(")],
  "positions-advance": [
    edit("state/outcome-journal", "this.#firstChanged = 0;", "this.#firstChanged = this.last = 0;"),
  ],
  "outcomes-survive": [edit(INTERPRETER, "this.journal.flush();")],
  "replays-come-first": [edit("start/phases", "interpreter.completedIndex < end", "end < 0")],
  "programs-are-noted": [
    edit("divergence/previous-guard", "machine.version) this.#keepSince();", "machine.version) void 0;"),
  ],
};

export const INVARIANT_MUTANTS: readonly HostMutant[] = Object.entries(EDITS).map(([name, [first, ...also]]) => ({
  ...FOUND_BY_REPLICAS,
  ...first,
  also,
  name: `invariant-${name}`,
  rule: INVARIANTS[name as keyof typeof INVARIANTS].says,
}));
