/** `metalraft status`: the status that each member of a running cluster reports. */

import { Command } from "#included/commander";
import * as v from "#included/valibot";
import { escapeControls } from "../../base/text.js";
import { MEMBER_STATUS_PREFIX, STATUS_PATH } from "../../client/admin-body.js";
import type { ClusterClient } from "../../client/cluster-client.js";
import { failureOf, parseBody, type Reply } from "../../client/replies.js";
import { describeGroups } from "../../node/repair/verdict.js";
import { NO_CODE } from "../../replica/state/bundles.js";
import { TransportError } from "../../traits/transport.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";
import { say, sayJson, UsageError } from "../process/output.js";
import { type AdminFlags, addAdminFlags, clientOf } from "./flags.js";
import { columns, nameNodes } from "./member-text.js";
import { describeSkipped } from "./skipped-handlers.js";
import {
  checkAgreement,
  type MemberStatus,
  memberStatusSchema,
  RESYNC_HINT,
  type StatusResponse,
  statusSchema,
} from "./status-body.js";

const EXAMPLES = `
Example:
  metalraft status --node 127.0.0.1:8102

The command asks this node for the members, and each member for its status. Exit status 0:
a majority of the voters agrees on the leader, which can be reached. If the states of replicas
differ, a majority must agree on the state too.`;

const SOUND_HINT = 'a standing describes the health of a node, and "sound" is the best';
const SILENT = "it does not answer";
const BLOCKED_HINT = "a handler or other code may be blocking it: look at its standard error, which may name the cause";

/** A member, and the result of asking it. */
interface Asked {
  readonly id: number;
  readonly voter: boolean;
  readonly http: string | null;
  readonly status: MemberStatus | undefined;
  /** Why there is no status. */
  readonly problem: string | undefined;
  /** Whether the member has responded with an error, which is then the `problem`. */
  readonly isRefused?: boolean;
}

type Told = Pick<Asked, "status" | "problem" | "isRefused">;

export function statusCommand(): Command {
  const command = new Command("status");
  return addAdminFlags(command).addHelpText("after", EXAMPLES).action(runStatus);
}

async function runStatus(flags: AdminFlags): Promise<void> {
  const timeoutMs = flags.timeout * 1000;
  const client = clientOf(flags);
  const first = await client.send({ method: "GET", path: STATUS_PATH }, timeoutMs);
  if (first.kind === "silent" && first.isTimedOut)
    throw new UsageError(`${first.reason}. If this is a replica that runs, ${BLOCKED_HINT}`, "no answer");
  if (first.kind !== "done") throw failureOf(first);
  const answered = parseBody(statusSchema, first.body);
  const { asked, seen } = await askAll(answered, client, timeoutMs);
  const leader = leaderOf(asked);
  const lost = asked.find((member) => member.id === leader && isLost(member));
  const disagreement = checkAgreement(asked.map(({ status }) => status?.program));
  if (flags.json === true) sayJson(report(seen, asked, leader));
  else {
    const summary = [...upgradeText(asked), ...differenceText(asked, leader), ...standingText(asked)];
    for (const line of [...table(seen, asked, leader), ...summary.map(escapeControls)]) say(line);
    const isListed = seen.members.some(({ id }) => id === answered.id);
    for (const status of [...asked.map((member) => member.status), ...(isListed ? [] : [answered])]) {
      for (const line of healthText(status)) say(line);
    }
    for (const { id, status } of asked)
      if (status?.snapshotActivity !== undefined) say(`node ${id} is ${escapeControls(status.snapshotActivity)}`);
    for (const { id, problem } of seen.machine === undefined ? [] : asked)
      if (problem === SILENT) say(`node ${id} does not answer. If its process runs, ${BLOCKED_HINT}`);
    for (const line of bundleText(asked, leader) ?? previousText(asked)) say(line);
    const skipped = describeSkipped(asked.map(({ id, status }) => [id, status?.program]));
    for (const line of [...failureText(asked), ...skipped]) say(escapeControls(line));
    // A node that waits for its repair knows no members yet.
    if (!isListed && !awaitsRepair(answered)) {
      say(`node ${answered.id}, which was asked, is not a member: name another one with --node`);
    }
    if (lost !== undefined) say(lostText(lost));
    if (disagreement !== undefined) say(disagreement);
  }
  if (leader === 0 || lost !== undefined || disagreement !== undefined) process.exitCode = 1;
}

/** Asks the members by the newest configuration that any of them has: a node that was removed does not learn of it. */
async function askAll(first: StatusResponse, client: ClusterClient, timeoutMs: number) {
  const told = new Map<string, Asked>();
  const keyOf = ({ http, id }: Pick<Asked, "http" | "id">) => `${id} ${http}`;
  for (let seen = first; ; ) {
    const open = seen.members.filter((member) => !told.has(keyOf(member)));
    const responses = await Promise.all(open.map((member) => askMember(member, client, first, timeoutMs)));
    for (const response of responses) told.set(keyOf(response), response);
    const newest = responses.reduce((best, { status }) => (isNewer(status, best) ? status : best), seen);
    if (newest === seen) {
      const asked = seen.members.flatMap((member) => {
        const response = told.get(keyOf(member));
        return response === undefined ? [] : [{ ...response, voter: member.role !== "learner" }];
      });
      return { seen, asked };
    }
    seen = newest;
  }
}

function isNewer(status: Asked["status"], than: StatusResponse): status is StatusResponse {
  if (!v.is(statusSchema, status)) return false;
  const { configurationIndex = 0, term } = status;
  return term === than.term ? configurationIndex > (than.configurationIndex ?? 0) : term > than.term;
}

/**
 * Whether a member with an HTTP address does not respond. If it leads, the other nodes forward requests to it in vain.
 */
function isLost({ http, isRefused, status }: Asked): boolean {
  return http !== null && status === undefined && isRefused !== true;
}

function awaitsRepair({ diskDamaged, running }: MemberStatus): boolean {
  return diskDamaged === true && running === false;
}

function healthText(status: Asked["status"]): string[] {
  if (status === undefined) return [];
  const { corrupt, diskDamaged, id, program } = status;
  const damage = awaitsRepair(status)
    ? `node ${id} has a damaged disk, and takes no part until that is repaired: its log names the members or entries that it needs`
    : `node ${id} has a damaged disk, and repairs it`;
  if (program?.fault !== undefined) return [withNodeName(program.fault)];
  const remedy = program === undefined ? "replace it" : RESYNC_HINT;
  return [
    ...(diskDamaged === true ? [damage] : []),
    ...(corrupt === true
      ? [
          `node ${id} serves no ${program === undefined ? "reads" : "calls"}, because its state differs from the others': ${remedy}`,
        ]
      : []),
  ];
}

/** Rewords a replica's "member 3" as "node 3", as in the table and in the lines that scripts read. */
function withNodeName(reason: string): string {
  return reason.replace(/^(on )?member(?= \d)/, "$1node");
}

/** A line for each combination of a release, a cluster version and a TLS mode. Scripts read the table's columns. */
function upgradeText(asked: readonly Asked[]): string[] {
  const nodes = new Map<string, number[]>();
  for (const { id, status } of asked) {
    if (status?.release === undefined) continue;
    const text = `release ${status.release}, cluster version ${status.clusterVersion}, TLS mode ${status.tlsMode}`;
    nodes.set(text, [...(nodes.get(text) ?? []), id]);
  }
  return [...nodes].map(([text, ids]) => `on ${nameNodes(ids)}: ${text}`);
}

/** The lines that say which members agree and what differs, and the hint if none of them counts as wrong. */
function differenceText(asked: readonly Asked[], leader: number): string[] {
  const informed = asked.filter(({ status }) => status?.program?.difference !== undefined);
  const { difference } = (informed.find(({ id }) => id === leader) ?? informed[0])?.status?.program ?? {};
  const details = difference === undefined ? [] : [`the states differ: ${describeGroups(difference)}`];
  if (!asked.some(({ status }) => status?.program?.seesDifference) || asked.some(({ status }) => status?.corrupt))
    return details;
  return [
    ...details,
    `the nodes differ, and their notices say why: ${RESYNC_HINT}`,
    "no node has been found to be wrong, so the standings do not show it",
  ];
}

/** The lines for replicas with bundles: the active bundle, and each member's own. */
function bundleText(asked: readonly Asked[], leader: number): string[] | undefined {
  const programs = asked.flatMap(({ id, status }) =>
    status?.program === undefined ? [] : [{ ...status.program, id }],
  );
  if (programs.every(({ bundle }) => bundle === undefined)) return undefined;
  const { activeBundle = NO_CODE, activeVersion } = programs.find(({ id }) => id === leader) ?? programs[0] ?? {};
  const own = programs.map(({ bundle, id }) => {
    if (bundle === undefined) return `node ${id} has no bundle`;
    return `node ${id} has bundle ${bundle}${bundle === activeBundle ? "" : ", which is not active"}`;
  });
  const active =
    activeBundle === NO_CODE
      ? "no bundle is active yet"
      : `bundle ${activeBundle} is active, with version ${activeVersion}`;
  return [active, ...own];
}

/**
 * The lines that say why replicas do not activate a release. Members repeat the reasons that they hear from each other.
 */
function failureText(asked: readonly Asked[]): string[] {
  const reasons = asked.flatMap(({ status }) => [status?.program?.bundleRefusal, status?.program?.activationFailure]);
  const nodes = new Map<string, number[]>();
  for (const reason of new Set(reasons.filter((each) => each !== undefined))) {
    const [, id, text = withNodeName(reason)] = /^on member (\d+), (.*)/s.exec(reason) ?? [];
    nodes.set(text, [...(nodes.get(text) ?? []), ...(id === undefined ? [] : [Number(id)])]);
  }
  return [...nodes].map(([text, ids]) => (ids.length === 0 ? text : `on ${nameNodes(ids)}, ${text}`));
}

/** The line with the replicas' standings. They get no column, because scripts read the columns of the table. */
function standingText(asked: readonly Asked[]): string[] {
  if (asked.every(({ status }) => status?.program?.standing === undefined)) return [];
  const standings = asked.map(({ id, status }) => `node ${id} ${status?.program?.standing ?? "unknown"}`);
  // In any other case, the lines around it give the reasons.
  const isAllSound = asked.every(
    ({ status }) => status?.program?.standing === "sound" && !status.program.seesDifference,
  );
  return [`standings: ${standings.join(", ")}`, ...(isAllSound ? [SOUND_HINT] : [])];
}

/** The line that says whether `previous` can be removed from the replicas' program. */
function previousText(asked: readonly Asked[]): string[] {
  const programs = asked.flatMap(({ status }) => status?.program ?? []);
  if (programs.every(({ previous }) => previous === "none")) return [];
  const active = Math.max(...programs.map(({ activeVersion }) => activeVersion));
  const newest = Math.max(...programs.map(({ version }) => version));
  if (active < newest) return [`version ${active} is active, and version ${newest} waits: keep previous`];
  const idsOf = (wanted: string | undefined) =>
    asked.flatMap(({ id, status }) => (status?.program?.previous === wanted ? [id] : []));
  const [needing, unknown] = [idsOf("needed"), idsOf(undefined)];
  const reasons = [
    ...(needing.length > 0 ? [`fewer than two snapshots have followed the activation on ${nameNodes(needing)}`] : []),
    ...(unknown.length > 0 ? [`the need of ${nameNodes(unknown)} is not known`] : []),
  ];
  const advice =
    reasons.length > 0
      ? `keep previous, because ${reasons.join(", and ")}`
      : "previous and migrate can go. Backups from before the activation still need them";
  return [`version ${active} is active: ${advice}`];
}

function lostText({ http, id, problem }: Asked): string {
  return (
    `node ${id} leads, and nothing can be written through the others, which look for it at ${http}: ${problem}. If it has stopped, ` +
    "another one leads in a moment. If it runs elsewhere, its log has the `metalraft add` that corrects the address"
  );
}

async function askMember(
  { http, id, role }: { readonly id: number; readonly role: string; readonly http: string | null },
  client: ClusterClient,
  { cluster, identity, machine }: StatusResponse,
  timeoutMs: number,
): Promise<Asked> {
  const member = { id, http, voter: role !== "learner" };
  const relayed = `${machine === undefined ? "/v1/boards/" : MEMBER_STATUS_PREFIX}${id}`;
  if (http === null) return { ...member, ...(await askThrough(client, relayed, timeoutMs)) };
  let address: SocketAddress;
  try {
    address = parseAddress(http);
  } catch (error) {
    if (!(error instanceof TransportError)) throw error;
    return { ...member, status: undefined, problem: error.message };
  }
  const reply = await client.at(address).send({ method: "GET", path: STATUS_PATH }, timeoutMs);
  if (reply.kind !== "done") return { ...member, ...unanswered(reply) };
  const status = parseBody(statusSchema, reply.body);
  if (status.id !== id) return { ...member, status: undefined, problem: `node ${status.id} answers there` };
  if (status.cluster !== cluster) return { ...member, status: undefined, problem: `it belongs to ${status.cluster}` };
  if (identity && status.identity && status.identity !== identity) {
    return { ...member, status: undefined, problem: "it belongs to another cluster of the same name" };
  }
  return { ...member, status, problem: undefined };
}

function unanswered(reply: Exclude<Reply, { kind: "done" }>): Told {
  const isRefused = reply.kind === "refused";
  return { status: undefined, problem: isRefused ? failureOf(reply).message : SILENT, isRefused };
}

/** Asks the given nodes for the status of a member without HTTP, which may be a board or a replica. */
async function askThrough(client: ClusterClient, path: string, timeoutMs: number): Promise<Told> {
  const reply = await client.send({ method: "GET", path }, timeoutMs);
  if (reply.kind === "done") return { status: parseBody(memberStatusSchema, reply.body), problem: undefined };
  const error = reply.kind === "refused" ? reply.body.error : undefined;
  if (error === "unreachable board" || error === "unreachable member") return { status: undefined, problem: SILENT };
  // Only nodes of a cluster with boards know this path.
  if (error === undefined || error === "not found") {
    return { status: undefined, problem: "its HTTP address is not known" };
  }
  return unanswered(reply);
}

/** The leader according to a majority of the voters; 0 if there is none. */
function leaderOf(asked: readonly Asked[]): number {
  const voters = asked.filter(({ voter }) => voter);
  const named = voters.map(({ status }) => status?.leader ?? 0).filter((id) => id !== 0);
  const found = named.find((id) => named.filter((other) => other === id).length * 2 > voters.length);
  return found ?? 0;
}

function report(seen: StatusResponse, asked: readonly Asked[], leader: number) {
  const members = asked.map(({ http, id, problem, status }) => ({ id, http, status, problem }));
  return { cluster: seen.cluster, identity: seen.identity, leader, members };
}

function table(seen: StatusResponse, asked: readonly Asked[], leader: number): string[] {
  const rows = asked.map(({ http, id, isRefused, problem, status }) => {
    const name = `${id}${id === leader ? " *" : ""}`;
    if (status === undefined)
      return [name, isRefused === true ? "it refuses" : (problem ?? ""), "", "", "", "", "", http ?? ""];
    const { applied, commit, lastIndex, role, snapshotIndex = 0, term } = status;
    return [name, role, ...[term, commit, applied, lastIndex, snapshotIndex].map(String), http ?? ""];
  });
  const errors = asked.filter(({ isRefused }) => isRefused);
  const unled = errors.some(({ voter }) => voter)
    ? "too few voters say who leads"
    : "no majority of the voters knows a leader";
  const httpHeading = asked.some(({ http }) => http !== null) ? "http" : "";
  const led = leader === 0 ? unled : `node ${leader} leads`;
  return [
    `${seen.machine === undefined ? `cluster ${seen.cluster}` : `machine "${seen.machine}"`}: ${led}`,
    ...columns([["node", "role", "term", "commit", "applied", "last", "snapshot", httpHeading], ...rows]),
    ...errors.map(({ id, problem }) => `node ${id} refuses: ${problem}`),
  ];
}
