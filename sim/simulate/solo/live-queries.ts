/** Checks a machine's tags. The latest queries of a solo run stay live, and a command may change their results only if it shares a tag. */

import { describeError } from "../../../host/base/fs-errors.js";
import type { MaybePromise } from "../../../host/machine/machine.js";
import { type CallTags, tagsOf } from "../../../host/machine/tags.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { type Arguments, copyValue, subjectOf } from "../calls.js";
import { differenceOfOutcomes } from "../checks/agreement.js";
import type { Coverage } from "../checks/coverage.js";
import { findDifference, show } from "../checks/difference.js";
import type { Finding } from "../checks/finding.js";
import { andThen } from "../maybe-async.js";
import { callText } from "../report.js";
import type { SoloMember } from "./member.js";
import type { SoloCall } from "./steps.js";

/** The most queries that stay live. Each of them runs again after every command. */
const MAX_LIVE_QUERIES = 6;

interface LiveQuery {
  readonly call: SoloCall;
  readonly given: Arguments;
  readonly tags: readonly string[];
  outcome: Outcome;
}

export class LiveQueries {
  reruns = 0;
  /** The queries that are live, oldest first. */
  #live: LiveQuery[] = [];

  /** With `isIdle`, no query stays live, and only the tag functions are tried. */
  constructor(
    private readonly coverage: Coverage,
    private readonly member: SoloMember,
    private readonly isIdle: boolean,
  ) {}

  /** Checks the live queries' results against the tags. Call this after each call of the member. */
  check(call: SoloCall, given: Arguments, outcome: Outcome): MaybePromise<Finding | undefined> {
    if (this.isIdle && !this.coverage.tags.has(call.name)) return undefined;
    const tags = this.#tagsOf(call, given, outcome);
    if (call.kind === "command") return this.#rerun(call, tags, 0);
    if (this.isIdle || tags === "everything" || "error" in outcome) return undefined;
    const others = this.#live.filter((query) => query.call.name !== call.name || findDifference(query.given, given));
    this.#live = [...others, { call, given, tags, outcome }].slice(-MAX_LIVE_QUERIES);
    return undefined;
  }

  #tagsOf({ kind, name }: SoloCall, given: Arguments, outcome: Outcome): CallTags {
    const unchecked = this.coverage.tags;
    const copy = () => ("error" in outcome ? outcome : { result: copyValue(outcome.result) });
    const tagged = { name, ...(copyValue(given) as Arguments), ...(kind === "command" && { outcome: copy() }) };
    const tags = tagsOf(this.member.code, tagged, (error) => {
      if (unchecked.has(name)) unchecked.set(name, `tags.${name} always fails: ${describeError(error)}`);
    });
    if (tags !== "everything" && "result" in outcome) unchecked.delete(name);
    return tags;
  }

  #rerun(command: SoloCall, tags: CallTags, position: number): MaybePromise<Finding | undefined> {
    const query = this.#live[position];
    if (query === undefined) return undefined;
    this.reruns++;
    return andThen(this.member.call(query.call, query.given), ({ finding, outcome }) => {
      const isRefreshed = tags === "everything" || tags.some((tag) => query.tags.includes(tag));
      // An error has ended the live query.
      const change = isRefreshed || "error" in query.outcome ? undefined : differenceOfOutcomes(query.outcome, outcome);
      query.outcome = outcome;
      if (finding !== undefined || change === undefined) return finding ?? this.#rerun(command, tags, position + 1);
      const lines = [
        `${subjectOf(command)} changes the result of ${subjectOf(query.call)}, but shares no tag with it, so a live query would miss the change.`,
        `${callText(command, undefined)} has the tags ${show(tags)}`,
        `${callText(query.call, undefined)} has the tags ${show(query.tags)}`,
        `${change.path}: ${change.one} before, ${change.other} after`,
        `Add the missing tag to tags.${command.name} or tags.${query.call.name}.`,
      ];
      return { rule: "tags", text: lines.join("\n  ") };
    });
  }
}
