/**
 * The check that a bare majority is enough. When the faults of a run stop, only a random majority of the members is
 * healed at first. The others are switched off, or cut off in one direction, until each member of the majority has
 * taken a write. A world that heals everything at once would miss a member that needlessly waits for the minority.
 */

import type { RaftNode } from "../../../host/node/raft-node.js";
import { isMajority } from "../../../host/port/cluster/served-node.js";
import { Random, shuffled } from "../../base/random.js";
import type { World } from "./world.js";

/** The ms within which each member of the majority must take a write. */
const DEADLINE_MS = 60_000;
/** The ms between two attempts of a write, and between two looks for an exception. */
const POLL_MS = 100;
/** The ms after which pings show that a peer is gone. A quiescent follower may have no other way to notice. */
const SILENCE_MS = 4000;
const MICROSECONDS = 1000;
/** Mixed into the seed, so that the check draws nothing from the world's own sources of randomness. */
const SALT = 0x6d616a6f;
const OUTAGES = ["is off", "is off", "cannot receive", "cannot send"] as const;

type Node = Pick<RaftNode<unknown>, "members" | "status">;

interface Host {
  readonly id: number;
  readonly state: string;
  readonly up: { readonly node: Node } | undefined;
  spare(): void;
  switchOff(): void;
  switchOn(): void;
}

interface MajorityWorld extends World {
  readonly settings: { readonly seed: number; readonly hasBareMajority?: boolean | undefined };
  readonly hosts: readonly (World["hosts"][number] & Host)[];
}

/** What the check needs to know about a kind of cluster. */
export interface MajorityCluster<Member extends Host> {
  readonly members: readonly Member[];
  /** Whether a member does not count for the guarantee, because its disk may be damaged or it must not run. */
  isUnfit?(member: Member): boolean;
  /** The id of a member's node, where that differs from its host's; undefined while it is not known. */
  nodeIdOf?(member: Member): number | undefined;
  /** Makes one attempt at a write through a member. Resolves with whether it was acknowledged. */
  write(member: Member): Promise<boolean>;
  /** The exception of the availability guarantee that applies to this majority at present; undefined if none does. */
  findException?(majority: readonly Member[]): string | undefined;
}

/**
 * Stops the faults and runs the check, if the settings ask for it. The world's own recovery must follow.
 * @returns false if a rule was broken, or the run has ended
 */
export async function checkBareMajority<Member extends Host>(
  world: MajorityWorld,
  cluster: MajorityCluster<Member>,
): Promise<boolean> {
  const { hasBareMajority, seed } = world.settings;
  if (hasBareMajority !== true || cluster.members.length < 3) return true;
  const random = new Random(new Random(seed).next() ^ SALT);
  const leaderId = random.oneIn(2) ? world.leaderId() : undefined;
  const rankOf = (member: Member) => (cluster.isUnfit?.(member) ? 2 : Number(member.id === leaderId));
  const majority = shuffled(cluster.members, random).sort((one, other) => rankOf(other) - rankOf(one));
  const minority = majority.splice(0, (majority.length - 1) >> 1);

  world.calm();
  for (const host of world.hosts) host.spare();
  const outages = minority.map((member) => {
    const outage = random.pick(OUTAGES);
    if (outage === "is off") member.switchOff();
    else world.network.keepCut(member.id, outage === "cannot send" ? "from" : "to");
    void world.sleep(SILENCE_MS).then(() => world.network.reportSilent(member.id));
    return `node ${member.id} ${outage}`;
  });
  const isWell = await demandWrites(world, cluster, majority, outages.join(" and "));
  world.network.endLastingCuts();
  for (const member of minority) member.switchOn();
  return isWell;
}

async function demandWrites<Member extends Host>(
  world: World,
  cluster: MajorityCluster<Member>,
  majority: readonly Member[],
  outages: string,
): Promise<boolean> {
  const waiting = new Set(majority);
  const insist = async (member: Member) => {
    while (waiting.has(member) && !(await cluster.write(member))) await world.sleep(POLL_MS);
    waiting.delete(member);
  };
  let exception: string | undefined;
  const watch = async () => {
    for (; waiting.size > 0; await world.sleep(POLL_MS)) {
      exception = findShortfall(cluster, majority) ?? cluster.findException?.(majority);
      if (exception !== undefined) waiting.clear();
    }
  };
  world.spawn(watch());
  for (const member of waiting) world.spawn(insist(member));
  const isWell = await world.stepUntil(
    () => (waiting.size === 0 ? undefined : [...waiting].map(({ id }) => `node ${id}`).join(" or ")),
    world.queue.now + DEADLINE_MS * MICROSECONDS,
    (nodes) => `while ${outages}, no write succeeds through ${nodes} for ${DEADLINE_MS / 1000} s`,
  );
  if (isWell) world.probe(exception === undefined ? "bare majorities that served" : `bare majority: ${exception}`);
  return isWell;
}

/** Why these members are no majority of working voters, as the operator's changes of the members go on. */
function findShortfall<Member extends Host>(cluster: MajorityCluster<Member>, majority: readonly Member[]) {
  const { isUnfit, nodeIdOf = ({ id }) => id } = cluster;
  if (majority.some((member) => member.state !== "member" || isUnfit?.(member))) return "a member is unfit or gone";
  const nodes = majority.flatMap(({ up }) => up?.node ?? []);
  // A member that lags may still have a configuration in which the others are no majority.
  const [newest] = nodes.sort((one, other) => other.status.configurationIndex - one.status.configurationIndex);
  const voters = newest?.members() ?? [];
  const ids = majority.flatMap((member) => nodeIdOf(member) ?? []);
  const isKnown = voters.length > 0 && ids.length === majority.length;
  return isKnown && !isMajority(voters, ids) ? "the voters are changing" : undefined;
}

/**
 * Makes one attempt at a write through a bare node, which forwards nothing. The command goes to the leader that the
 * node names, and the node must then apply it.
 * @param propose proposes a command at a node, and resolves with whether it was acknowledged
 */
export async function writeThroughLeader(
  world: World,
  id: number,
  nodeOf: (id: number) => Node | undefined,
  propose: (id: number) => Promise<boolean>,
): Promise<boolean> {
  // A request also wakes a quiescent follower whose leader is gone.
  if (await propose(id)) return true;
  const leader = nodeOf(id)?.status.leader ?? 0;
  if (leader === 0 || !(await propose(leader))) return false;
  const commit = nodeOf(leader)?.status.commit ?? 0;
  while ((nodeOf(id)?.status.applied ?? 0) < commit) await world.sleep(POLL_MS);
  return true;
}
