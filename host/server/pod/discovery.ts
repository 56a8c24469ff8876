/**
 * Whether a pod with an empty volume founds the cluster or joins it. Only the first pod may found one, and only once every
 * other pod has said that it knows of none: the volume may also be empty because it was lost, and a second cluster in
 * place of the first would lose all that was written.
 */

import type { Logger } from "#included/pino";
import * as v from "#included/valibot";
import { askNode } from "../../client/admin-client.js";
import { formatAddress, type SocketAddress } from "../../transport/address.js";

const PAUSE_MS = 500;
const PATIENCE_MS = 2000;

/** What is read of a node's status. Earlier releases do not say whether the node runs: it may still be reading its log. */
const statusSchema = v.object({ running: v.optional(v.boolean(), false), members: v.array(v.unknown()) });

/** What another pod knows of a cluster. */
export type Finding = "a cluster" | "none" | "no answer";

export async function findCluster(pod: SocketAddress): Promise<Finding> {
  const reply = await askNode(pod, { method: "GET", path: "/v1/status" }, PATIENCE_MS);
  const status = reply.kind === "done" ? v.safeParse(statusSchema, reply.body) : undefined;
  if (status === undefined || !status.success) return "no answer";
  if (status.output.members.length > 0) return "a cluster";
  return status.output.running ? "none" : "no answer";
}

export interface FoundingOptions {
  /** The other pods, read anew each time: there may be more or fewer by now. Undefined if the process was asked to stop. */
  readonly others: () => Promise<readonly SocketAddress[] | undefined>;
  readonly log: Logger;
  readonly stopRequested: Promise<string>;
}

/** For the first pod. @returns undefined if the process was asked to stop meanwhile. */
export async function decideFounding(options: FoundingOptions): Promise<"found" | "join" | undefined> {
  const { log, others, stopRequested } = options;
  const stopped = stopRequested.then(() => undefined);
  let told = "";
  for (;;) {
    const pods = await others();
    if (pods === undefined) return undefined;
    const findings = await Promise.race([Promise.all(pods.map(findCluster)), stopped]);
    if (findings === undefined) return undefined;
    if (findings.includes("a cluster")) return "join";
    const silent = pods
      .filter((_, at) => findings[at] === "no answer")
      .map(({ host, port }) => formatAddress(host, port));
    if (silent.length === 0) return "found";
    if (told !== silent.join())
      log.info({ pods: silent }, "waiting to create the cluster until these pods answer that they know of none");
    told = silent.join();
    const pause = new Promise<"on">((resolve) => setTimeout(resolve, PAUSE_MS, "on"));
    if ((await Promise.race([pause, stopped])) === undefined) return undefined;
  }
}
