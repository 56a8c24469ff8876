/** The routes of the machine's page: its files, and the overview that it shows. */

import { readFileSync } from "node:fs";
import { reasonOf } from "../../base/fs-errors.js";
import type { BoardMember } from "../../boards/board-member.js";
import { textResponse } from "../../http/response.js";
import { encodeJson } from "../../machine/json.js";
import { membersBody } from "../../port/cluster/admin-members.js";
import type { RequestContext, Route } from "../../port/net/http/route.js";
import type { AccessPolicy } from "../../replica-port/access.js";
import type { Call } from "../../wasm-machine/schema.js";
import type { TypedMachine } from "../../wasm-machine/wasm-machine.js";
import { StateComparison } from "./state-comparison.js";

/**
 * The directory of the page's files, which host/tools/bundle.mjs writes. It is found from the sources and from dist/.
 */
const FILES = new URL(`${import.meta.url.endsWith(".ts") ? "" : "../"}../../../build/program/`, import.meta.url);
const PAGE = [
  ["/", "page.html", "text/html"],
  ["/page.js", "page.js", "text/javascript"],
  ["/page.css", "page.css", "text/css"],
] as const;
const POLICY = "default-src 'self'; img-src data:; frame-ancestors 'none'";
/** The longest wait for a change, and the interval at which the members are asked, in ms. */
const WAIT_MS = 2000;
/** The interval at which the members are asked while no page is open, in ms. */
const IDLE_POLL_MS = 60_000;

const TEXT = [{ name: "", type: "text255" }] as const;
/** The two calls of a machine of interface 1, which take and return texts. */
const TEXT_CALLS: readonly Call[] = [
  { kind: "command", name: "apply", parameters: TEXT, results: TEXT },
  { kind: "query", name: "query", parameters: TEXT, results: TEXT },
];

export interface MemberView {
  readonly id: number;
  readonly address: string;
  readonly role: "leader" | "voter" | "learner";
  readonly responds: boolean;
}

export interface Overview {
  readonly name: string;
  readonly version: number;
  /** The index of the last applied entry. A request with `?after=` and this index waits for a change. */
  readonly applied: number;
  readonly unreadyReason: string | undefined;
  /** The calls that need a form. */
  readonly forms: readonly Call[];
  /** The queries without arguments, on this member's state. */
  readonly values: readonly { readonly call: Call; readonly result?: unknown; readonly error?: string }[];
  readonly members: readonly MemberView[];
  /** Says which members have different states at the same index. */
  readonly warning: string | undefined;
}

/**
 * The routes of a machine's page.
 * @param name the machine's name, for the page's title
 */
export function pageRoutes(member: BoardMember<TypedMachine>, name: string, policy: AccessPolicy): Route[] {
  const members = new MemberPoll(member);
  const overview = async ({ caller, signal, target }: RequestContext) => {
    policy.expectCaller(caller);
    const { node, operations } = member;
    if (target.query.get("after") === `${node.status.applied}`) {
      const waiting = new AbortController();
      const timer = setTimeout(() => waiting.abort(), WAIT_MS);
      signal.addEventListener("abort", () => waiting.abort());
      await operations.nextChange(waiting.signal).finally(() => clearTimeout(timer));
    }
    const body: Overview = { name, ...(await members.view()), ...(await stateOf(member)) };
    return textResponse(200, encodeJson(body), "application/json");
  };
  const files = PAGE.map(([path, file, type]): Route => {
    const headers = { "content-type": `${type}; charset=utf-8`, "content-security-policy": POLICY };
    const response = { status: 200, headers, body: readFileSync(new URL(file, FILES)) };
    return { name: "page", path, access: "everybody", methods: { GET: () => response } };
  });
  return [...files, { name: "overview", path: "/v1/overview", access: "everybody", methods: { GET: overview } }];
}

async function stateOf(member: BoardMember<TypedMachine>): Promise<Omit<Overview, "members" | "name" | "warning">> {
  const calls = member.calls.length === 0 ? TEXT_CALLS : member.calls;
  const live = calls.filter(({ kind, parameters }) => kind === "query" && parameters.every(({ name }) => name === ""));
  const read = async (call: Call) => ({
    call,
    result: await member.queries[call.name]?.(undefined, { consistency: "local" }),
  });
  return {
    version: member.version,
    applied: member.node.status.applied,
    unreadyReason: member.operations.checkReadiness(),
    forms: calls.filter(({ kind, parameters }) => kind === "command" || parameters.length > 0),
    values: await Promise.all(live.map((call) => read(call).catch((error) => ({ call, error: reasonOf(error) })))),
  };
}

/**
 * Asks the members for their status, as often for many pages as for one, and compares their states. Only the first
 * poll is waited for.
 */
class MemberPoll {
  readonly #comparison: StateComparison;
  #silent: readonly number[] = [];
  #polledAt = Number.NEGATIVE_INFINITY;
  #first: Promise<void> | undefined;

  constructor(private readonly member: BoardMember<TypedMachine>) {
    const { node, operations } = member;
    this.#comparison = new StateComparison((message) => operations.parts.notice({ kind: "corrupt", message }));
    const timer = setInterval(() => this.#pollIfDue(), IDLE_POLL_MS).unref();
    void node.stopped.then(() => clearInterval(timer));
  }

  async view(): Promise<Pick<Overview, "members" | "warning">> {
    const { leader, members } = membersBody(this.member.node);
    this.#pollIfDue();
    await this.#first;
    return {
      members: members.map(({ id, raft, role }) => ({
        id,
        address: raft,
        role: id === leader ? "leader" : role === "learner" ? role : "voter",
        responds: !this.#silent.includes(id),
      })),
      warning: this.#comparison.warning,
    };
  }

  #pollIfDue(): void {
    if (performance.now() < this.#polledAt + WAIT_MS || !this.member.node.status.running) return;
    this.#polledAt = performance.now();
    const poll = this.#poll();
    this.#first ??= poll;
  }

  async #poll(): Promise<void> {
    const { node, operations, runningFile } = this.member;
    const ids = node.members().map(({ id }) => id);
    const states = await Promise.all(ids.map((id) => operations.stateOf(id)));
    this.#silent = ids.filter((_, at) => states[at] === undefined);
    // A board that is still fetching a deployed file reports the index of its log, but the state of an older machine.
    const comparable = states.flatMap((state) =>
      state !== undefined && runningFile.sha256.startsWith(state.machine ?? "") ? [state] : [],
    );
    this.#comparison.compare(ids, comparable);
  }
}
