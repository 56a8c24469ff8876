/**
 * The preflight check of nodes that are to be added. A node that does not run, or belongs to another cluster, would be a member that never
 * catches up.
 */

import { setTimeout as sleep } from "node:timers/promises";
import * as v from "#included/valibot";
import type { ClusterClient } from "../../client/cluster-client.js";
import { failureOf, parseBody } from "../../client/replies.js";
import type { Wanted } from "../../server/desired-state/members.js";
import { Retrier, readMembers } from "../../server/desired-state/reconcile.js";
import { parseAddress } from "../../transport/address.js";
import { tell, UsageError } from "../process/output.js";

/** ms in which a node must start to answer: it may just have been started. */
const START_MS = 10_000;
const PAUSE_MS = 100;
/** The ms within which a node that is already running responds. */
const LOOK_MS = 1500;
const STATUS = { method: "GET", path: "/v1/status" } as const;

const statusSchema = v.looseObject({
  cluster: v.string(),
  identity: v.optional(v.string()),
  id: v.number(),
  members: v.array(v.looseObject({ id: v.number(), raft: v.optional(v.string()) })),
});
type Status = v.InferOutput<typeof statusSchema>;

/**
 * Checks the nodes that are to be added. `timeout` is in seconds.
 * @throws {UsageError} if a node that is no member yet cannot become one, or its address belongs to another node
 */
export async function checkNewMembers(client: ClusterClient, timeout: number, wanted: readonly Wanted[]) {
  const { members } = await readMembers(client, new Retrier(timeout, { report: tell }));
  const movers = wanted.filter(({ http, id }) => members.some((member) => member.id === id && member.http !== http));
  await Promise.all(movers.map((member) => checkAddress(client, member)));
  const newMembers = wanted.filter(({ id }) => members.every((member) => member.id !== id));
  if (newMembers.every(({ http }) => http === undefined)) return;
  const reply = await client.send(STATUS);
  if (reply.kind !== "done") throw failureOf(reply);
  const { cluster, identity } = parseBody(statusSchema, reply.body);
  await Promise.all(
    newMembers.map((member) =>
      checkNewMember(client, member, { cluster, identity, members }, Math.min(START_MS, timeout * 1000)),
    ),
  );
}

/** Throws if another node responds at a future member's address. An unused address is accepted. */
async function checkAddress(client: ClusterClient, { http, id }: Wanted): Promise<void> {
  const reply = http === undefined ? undefined : await client.at(parseAddress(http)).send(STATUS, LOOK_MS);
  const status = reply?.kind === "done" ? v.safeParse(statusSchema, reply.body) : undefined;
  if (status?.success === true && http !== undefined) expectId(status.output, id, http);
}

function expectId(status: Status, id: number, http: string): void {
  if (status.id === id) return;
  throw wrong(`node ${status.id} answers at ${http}, not node ${id}: correct the id or the address`);
}

function wrong(what: string): UsageError {
  return new UsageError(`${what}. Nothing was changed`, "wrong node");
}

async function checkNewMember(
  client: ClusterClient,
  { http, id }: Wanted,
  { cluster, identity, members }: Pick<Status, "cluster" | "identity" | "members">,
  timeoutMs: number,
): Promise<void> {
  // A board serves no HTTP: only the leader can tell.
  if (http === undefined) return;
  const status = await statusOf(client, http, id, timeoutMs);
  if (status === undefined) return;
  expectId(status, id, http);
  if (status.cluster !== cluster) {
    throw wrong(
      `node ${id} at ${http} belongs to cluster ${status.cluster}, but this is ${cluster}: start it with the --cluster of ` +
        "this one, on an empty directory",
    );
  }
  // One that was a member before knows others of this cluster.
  const isKnown = (one: Status["members"][number]) =>
    members.some((member) => member.id === one.id && (one.raft === undefined || member.raft === one.raft));
  if (status.members.some((one) => one.id === id) && !status.members.some(isKnown)) {
    throw wrong(`node ${id} has started its own cluster: start it with --join, on an empty directory`);
  }
  if (identity !== undefined && status.identity !== undefined && status.identity !== identity) {
    throw wrong(
      `node ${id} at ${http} has the data of another cluster of this name: start it with --join, on an empty directory`,
    );
  }
}

/**
 * A node's own status; undefined if it is unknown from here, though its leader may reach the node.
 * @throws {UsageError} if it does not run
 */
async function statusOf(
  client: ClusterClient,
  http: string,
  id: number,
  timeoutMs: number,
): Promise<Status | undefined> {
  const deadline = performance.now() + timeoutMs;
  for (let isTold = false; ; isTold = true) {
    const reply = await client.at(parseAddress(http)).send(STATUS, timeoutMs);
    if (reply.kind === "done") return parseBody(statusSchema, reply.body);
    const problem = reply.kind === "silent" ? reply.problems.join("; ") : `${http}: ${reply.body.message}`;
    const silent = `node ${id} does not answer (${problem})`;
    if (reply.kind !== "silent" || !reply.isNobodyThere) {
      tell(`${silent}. It is added anyway, because others may reach it`);
      return undefined;
    }
    if (performance.now() >= deadline) {
      throw new UsageError(`${silent}: start it first, with metalraft serve --join. Nothing was changed`, "no answer");
    }
    if (!isTold) tell(`${silent}: waiting ${Math.round(timeoutMs / 1000)} s for it to start`);
    await sleep(PAUSE_MS);
  }
}
