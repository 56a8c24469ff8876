/** The rules of standings, stated apart from the table that the replicas read; and the slow handlers that make a member stalled or behind. */

import { decodeData, encodeData } from "../../../host/machine/codec.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { StandingName } from "../../../host/replica/standing.js";
import { decodeEntry, isCall, isEntry } from "../../../host/replica/state/entry.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import type { Rng } from "../kernel/rng.js";
import { type Defect, STALL_MS } from "./faulty-handlers.js";
import type { LedgerContext, LedgerHost } from "./host.js";

const HANDS_OVER: readonly StandingName[] = ["wrong", "copying", "stalled", "behind"];
/** The leader's own work may cause these, so their hand-overs are limited. */
const MAY_TRAVEL: readonly StandingName[] = ["stalled", "behind"];
const SENDS_NO_STATE: readonly StandingName[] = ["wrong", "copying", "stalled"];
/** ms within which a leader hands over, while nothing is in its way. */
const HAND_OVER_MS = 2500;
/** ms for which a handler stalls, and for which a member applies commands slowly. Both outlast a hand-over. */
const STALLED_MS = 4000;
const SLOW_MS = 9000;
/** The operator's own items begin here, above those of the other tasks. */
const OWN_ITEMS = 4e12;
const SLOW_KINDS = ["append", "items", "all"] as const;
type SlowKind = (typeof SLOW_KINDS)[number];

/** The time for which a replica keeps one standing. */
interface Period {
  readonly name: StandingName;
  /** Since when, in ms, it has been the leader although it could hand over. */
  clingsSince?: number | undefined;
}

/** A leader that may append no commands stops the whole cluster, so nothing excuses it from a hand-over. */
function mayAppend({ handlers }: LedgerHost, name: StandingName): boolean {
  return name === "stalled" ? handlers?.waiting?.isCommand !== true : name !== "wrong" && name !== "copying";
}

export class Standings {
  readonly #periods = new WeakMap<RunningReplica, Period>();
  /** By the term that it begins, the leader that has made a limited hand-over. */
  readonly #handOvers = new Map<number, RunningReplica>();
  /** Those that have led such a term. A run is shorter than their ten minutes. */
  readonly #successors = new WeakSet<RunningReplica>();
  /** Since when, in ms, a leader has been in touch with a member whose status tells it to keep the lead. */
  readonly #warnedSince = new WeakMap<RunningReplica, number>();

  constructor(private readonly world: LedgerContext) {}

  /** Call this after each event. */
  check(): void {
    for (const host of this.world.hosts)
      if (host.state === "member" && host.up !== undefined) this.#check(host, host.up);
  }

  /** Checks each entry that a replica gives its node. */
  watchEntries(host: LedgerHost, { node, operations }: RunningReplica, isAlive: () => boolean): void {
    const checked = (bytes: Uint8Array) => {
      const { name } = operations.standing;
      if (!mayAppend(host, name) && isAlive() && node.isLeader && isEntry(bytes) && isCall(decodeEntry(bytes).kind))
        this.#violate(host, name, "appends a command");
      return bytes;
    };
    const [append, propose] = [node.append.bind(node), node.propose.bind(node)];
    node.append = (bytes) => append(checked(bytes));
    node.propose = (bytes, ...rest) => propose(checked(bytes), ...rest);
  }

  /** Checks each hand-over. The operator's transfers name no successor. */
  watchHandOvers(host: LedgerHost, replica: RunningReplica): void {
    const { node, operations } = replica;
    const transfer = node.transfer.bind(node);
    node.transfer = (successor) => {
      const { name } = operations.standing;
      if (successor && MAY_TRAVEL.includes(name) && host.up === replica) {
        const { milliseconds: now, settings } = this.world;
        const hasHeard = now > (this.#warnedSince.get(replica) ?? now) + HAND_OVER_MS && !settings.faults.has("drop");
        if (hasHeard && mayAppend(host, name)) this.#violate(host, name, "passes on a fault that may follow the lead");
        this.#handOvers.set(node.term + 1, replica);
      }
      return transfer(successor);
    };
  }

  #check(host: LedgerHost, replica: RunningReplica): void {
    const { milliseconds: now } = this.world;
    const { name } = replica.operations.standing;
    let period = this.#periods.get(replica);
    if (period?.name !== name) {
      period = { name };
      this.#periods.set(replica, period);
      this.world.probe(`standing: ${name}`);
      if (SENDS_NO_STATE.includes(name)) this.world.spawn(this.#askForState(host, replica, period));
    }
    if (name !== "sound" && replica.isReady) this.#violate(host, name, "is ready");
    const waitsSince = Math.max(host.handlers?.waiting?.since ?? now, host.resumesAt);
    // A replica whose node has stopped abandons its handler, and may take a while to close its store.
    if (now > waitsSince + STALL_MS + 1 && !SENDS_NO_STATE.includes(name) && replica.node.status.running)
      this.#violate(host, name, "has a handler that does not finish");
    const canHandOver = replica.isLeader && this.#canHandOver(host, replica);
    const mayKeep = this.#trackHold(replica, canHandOver) && mayAppend(host, name);
    const clings = HANDS_OVER.includes(name) && canHandOver && !mayKeep;
    period.clingsSince = clings ? (period.clingsSince ?? now) : undefined;
    if (now > (period.clingsSince ?? now) + HAND_OVER_MS)
      this.#violate(host, name, "stays the leader beside a sound voter");
  }

  /** @returns whether the replica has a reason to keep the lead although it is stalled or behind */
  #trackHold(replica: RunningReplica, isInTouch: boolean): boolean {
    const predecessor = replica.isLeader ? this.#handOvers.get(replica.node.term) : undefined;
    if (predecessor !== undefined) this.#successors.add(replica);
    const warns = ({ up }: LedgerHost) =>
      up !== undefined && up !== replica && (up === predecessor || this.#periods.get(up)?.name === "stalled");
    const isWarned = isInTouch && this.world.members.some(warns);
    if (!isWarned) this.#warnedSince.delete(replica);
    else if (!this.#warnedSince.has(replica)) this.#warnedSince.set(replica, this.world.milliseconds);
    return isWarned || this.#successors.has(replica);
  }

  /** Whether all voters run and can be reached, all disks keep up, and a voter is sound. */
  #canHandOver(leader: LedgerHost, { node }: RunningReplica): boolean {
    const { members, milliseconds, network } = this.world;
    const isWell = ({ resumesAt, up }: LedgerHost) =>
      up === undefined || (resumesAt <= milliseconds && up.node.status.durable >= node.status.commit - 10);
    const isSound = (host: LedgerHost) => host !== leader && host.up?.isReady === true;
    return network.isWhole && !node.status.changePending && members.every(isWell) && members.some(isSound);
  }

  /** Few members ever need a state at such a moment, so a peer asks for it. */
  async #askForState(host: LedgerHost, replica: RunningReplica, period: Period): Promise<void> {
    const { world } = this;
    const peer = world.members.find((each) => each !== host && each.up !== undefined)?.up;
    if (peer === undefined) return;
    const request = encodeData({ transfer: world.queue.now, piece: 0, index: 0 });
    const ask = () => peer.node.requests.request(host.id, RequestKind.STATE, request, { timeout: STALL_MS });
    const response = await world.within(STALL_MS, async () => decodeData(await ask()));
    if (response.kind !== "ok" || host.up !== replica || this.#periods.get(replica) !== period) return;
    if (response.value !== "later" && response.value !== "never") this.#violate(host, period.name, "sends its state");
    world.probe("requests for a state refused");
  }

  #violate({ id }: LedgerHost, name: StandingName, deed: string): void {
    this.world.violate("standings", `member ${id} is ${name}, and ${deed}`);
  }
}

/** On one member, often the leader, a command or a query stalls, or all commands are slow for a while. */
export function slowDown(world: LedgerContext, random: Rng): Promise<void> {
  const { members } = world;
  const leader = random.oneIn(3) ? undefined : members.find(({ up }) => up?.isLeader);
  const host = leader ?? (members[random.below(members.length)] as LedgerHost);
  return slowHandlers(world, host, SLOW_KINDS[random.below(SLOW_KINDS.length)] as SlowKind);
}

async function slowHandlers(world: LedgerContext, host: LedgerHost, kind: SlowKind): Promise<void> {
  const end = world.milliseconds + (kind === "all" ? SLOW_MS : STALLED_MS);
  const defect: Defect = (run) => {
    if (run.host !== host) return undefined;
    if (kind === "all") return run.index === undefined ? undefined : 0.9 * STALL_MS;
    return run.name === kind ? Math.max(0, end - world.milliseconds) : undefined;
  };
  world.faults.count("stall", () => `on member ${host.id}, ${kind === "all" ? "commands are slow" : `${kind} stalls`}`);
  world.defects.add(defect);
  // Enough commands to keep a slow member busy to the end.
  for (let calls = 0; calls < (2 * SLOW_MS) / STALL_MS; calls++) {
    const item = OWN_ITEMS + world.queue.now;
    void world.within(STALL_MS, async () =>
      kind === "items" ? host.up?.queries[kind]?.() : host.up?.commands["append"]?.(item),
    );
    await world.sleep(1);
  }
  await world.sleep(end - world.milliseconds);
  world.defects.delete(defect);
}

/**
 * Each leader in turn runs a query that stalls, for a moment or to the end. At times, a follower has stalled first.
 * Last, a command stalls on the leader, which by then has a reason to keep the lead.
 */
export async function stallLeaders(world: LedgerContext, random: Rng): Promise<void> {
  const rounds = 3;
  const end = world.milliseconds + rounds * STALLED_MS;
  const isBrief = random.oneIn(2);
  const beginsOnFollower = random.oneIn(2);
  const stallsUntil = new Map<number, number>();
  const defect: Defect = ({ host, name }) => {
    const rest = (stallsUntil.get(host.id) ?? 0) - world.milliseconds;
    return name === "items" && rest > 0 ? rest : undefined;
  };
  world.faults.count("stall", () => "a query stalls on each leader");
  world.defects.add(defect);
  for (let round = 0; round < rounds; round++) {
    const host = world.members.find(({ up }) => up?.isLeader === (round > 0 || !beginsOnFollower));
    if (host !== undefined) stallsUntil.set(host.id, isBrief ? world.milliseconds + 3 * STALL_MS : end);
    void world.within(STALL_MS, async () => host?.up?.queries["items"]?.());
    await world.sleep(STALLED_MS);
  }
  world.defects.delete(defect);
  world.probe("stalls that follow the lead");
  const leader = world.members.find(({ up }) => up?.isLeader);
  if (leader !== undefined) await slowHandlers(world, leader, "append");
}
