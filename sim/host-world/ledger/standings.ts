/** The rules of standings, stated apart from the table that the replicas read. */

import { decodeData, encodeData } from "../../../host/machine/codec.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { StandingName } from "../../../host/replica/standing.js";
import { decodeEntry, isCall, isEntry } from "../../../host/replica/state/entry.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import { STALL_MS } from "./faulty-handlers.js";
import type { LedgerContext, LedgerHost } from "./host.js";

const HANDS_OVER: readonly StandingName[] = ["wrong", "copying", "stalled", "behind"];
/** The standings that the leader's own work may cause, so that hand-overs because of them are limited. */
const MAY_TRAVEL: readonly StandingName[] = ["stalled", "behind"];
const SENDS_NO_STATE: readonly StandingName[] = ["wrong", "copying", "stalled"];
/** ms within which a leader hands over, while nothing is in its way. */
const HAND_OVER_MS = 2500;

/** The time for which a replica keeps one standing. */
interface Period {
  readonly name: StandingName;
  /** Since when, in ms, the replica has been the leader although it could hand over. */
  clingsSince?: number | undefined;
}

/** Whether a leader with this standing may append commands. If not, nothing excuses it from a hand-over. */
function mayAppend({ handlers }: LedgerHost, name: StandingName): boolean {
  return name === "stalled" ? handlers?.waiting?.isCommand !== true : name !== "wrong" && name !== "copying";
}

export class Standings {
  readonly #periods = new WeakMap<RunningReplica, Period>();
  /** The leaders that have handed over because they were stalled or behind, by the term that this began. */
  readonly #handOvers = new Map<number, RunningReplica>();
  /** The replicas that got the lead by a limited hand-over. They may keep it for ten minutes, which outlasts a run. */
  readonly #successors = new WeakSet<RunningReplica>();
  /** Since when, in ms, a leader has been in touch with a member whose status tells it to keep the lead. */
  readonly #warnedSince = new WeakMap<RunningReplica, number>();

  constructor(private readonly world: LedgerContext) {}

  /** Checks the standing of each member. Call this in each millisecond that has an event. */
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
    if (name === "sound" && replica.operations.appliedIndex < host.startedAfter && replica.isReady)
      this.#violate(host, name, "lacks a command from before its start");
    const waitsSince = Math.max(host.handlers?.waiting?.since ?? now, host.resumesAt);
    // A replica that stops abandons its handler, and may take a while to close its store.
    const isRunning = replica.node.status.running && !replica.operations.hasStopped;
    if (now > waitsSince + STALL_MS + 1 && !SENDS_NO_STATE.includes(name) && isRunning)
      this.#violate(host, name, "has a handler that does not finish");
    const canHandOver = replica.isLeader && this.#canHandOver(host, replica);
    const mayKeep = this.#trackHold(replica, canHandOver) && mayAppend(host, name);
    const clings = HANDS_OVER.includes(name) && canHandOver && !mayKeep;
    period.clingsSince = clings ? (period.clingsSince ?? now) : undefined;
    if (now > (period.clingsSince ?? now) + HAND_OVER_MS)
      this.#violate(host, name, "stays the leader beside a sound voter");
  }

  /** Tracks and returns whether the replica has a reason to keep the lead although it is stalled or behind. */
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

  /** Has a peer ask a member for its state, which its standing must refuse. Few members would ask at such a moment. */
  async #askForState(host: LedgerHost, replica: RunningReplica, period: Period): Promise<void> {
    const { world } = this;
    const peer = world.members.find((each) => each !== host && each.up !== undefined)?.up;
    if (peer === undefined) return;
    const request = encodeData({ transfer: world.queue.now, piece: 0, index: 0 });
    const ask = () => peer.node.requests.request(host.id, RequestKind.STATE, request, { timeout: STALL_MS });
    const response = await world.within(STALL_MS, async () => decodeData(await ask()));
    const isSame = this.#periods.get(replica) === period && replica.operations.standing.name === period.name;
    if (response.kind !== "ok" || host.up !== replica || !isSame) return;
    if (response.value !== "later" && response.value !== "never") this.#violate(host, period.name, "sends its state");
    world.probe("requests for a state refused");
  }

  #violate({ id }: LedgerHost, name: StandingName, deed: string): void {
    this.world.violate("standings", `member ${id} is ${name}, and ${deed}`);
  }
}
