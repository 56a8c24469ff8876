/** The settings that a campaign of the host world draws for a seed: its own mix of faults, rates, sizes and client
 * behaviour. */

import { SESSION_LIMITS } from "../../host/session/limits.js";
import { Random } from "../base/random.js";
import { HOST_FAULTS, type HostFault } from "./kernel/faults.js";
import { drawReplicaSwarm } from "./ledger/settings.js";
import { drawLine, drawTransferSwarm } from "./links/settings.js";
import { drawServerSwarm } from "./servers/swarm.js";
import { HOST_CAPACITY, type HostSettings } from "./settings.js";
import { drawSlowSwarm } from "./slow-swarm.js";

/** The numbers of nodes that a run picks from, each as likely as it is frequent here. */
const NODES = [1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7];
/** A run keeps each kind of fault with a chance of 1 to CHANCES out of CHANCES. */
const CHANCES = 4;
/** One run in this many may have disasters, and then often. Each one cuts short the time that other faults need. */
const DISASTERS = 8;
const DISASTER_FACTORS = [3, 10, 30];
/** In one run in this many, members move to new addresses. */
const MOVES = 6;
/** In one run of nodes in this many, snapshots are renewed while they are sent. */
const RENEWALS = 4;
/** The multipliers that a run picks from for the rate of each fault. */
const FACTORS = [0.3, 1, 1, 3, 10];
const STEPS = { least: 4000, most: 40_000 } as const;
const SEGMENTS = [256, 1024, 4096, 4096, 65536];
const SNAPSHOTS = [0, 15, 60, 60, 200];
const KEPT = [0, 10, 10, 100];
const THINKING = [10, 40, 40, 200];
const CHAOS = [80, 300, 300, 1000];
/** The choices for how far clocks drift apart in a run with leases, in thousandths. */
const DRIFTS = [0, 0, 50, 200];
/** The choices for the idle heartbeats after which a group quiesces; 0 for never. */
const QUIESCE_ROUNDS = [0, 0, 0, 3];
const SESSIONS = [2, 1024, 1024];
const CLIENTS = [1, 4, 4, 8];
/** One run of a campaign in this many is a world of servers. */
const SERVERS = 4;
/** One run of a campaign in this many is a world of group hosts. */
const GROUP_HOSTS = 8;
const GROUPS = [1, 3, 3, 6];
const HOSTS_OF_GROUPS = [2, 3, 3, 3, 3, 5];
/** The multipliers for the rates of bit rot, which every world of group hosts has. */
const ROT_FACTORS = [1, 3, 10];
/** One run in this many, of each kind of world, has shortages of file descriptors. */
const EMFILE_RUNS = 5;
/** One run in this many, of each kind of world, has slow links. */
const SLOW_RUNS = 17;
/** One run of a mixed campaign in this many has a cluster that is slow as a whole. */
const SLOW_CLUSTERS = 23;
/** One run in this many, of each kind of world, heals only a majority at first. */
const BARE_MAJORITY_RUNS = 2;
/** One run of replicas in this many measures large transfers, which takes as long as ten others. */
const TRANSFER_RUNS = 101;
const KEYS = [1, 6, 6, 12];
/** Mixed into the seed, so that the settings get other random numbers than the world itself. */
const SALT = 0x2f0b4a91;

/** A capacity whose log outlasts its snapshots, so a new replica replays it or copies a state, without a snapshot. */
const LONG_LOG = { ...HOST_CAPACITY, keepEntries: 10_000 };

const drawMixedSwarm = withRareLimits(drawHostSwarm);
const drawLedgerSwarm = withRareLimits((seed) => ({
  ...drawReplicaSwarm(seed),
  capacity: seed % 4 < 2 ? LONG_LOG : HOST_CAPACITY,
}));

/** For each kind of campaign, the function that draws a run's settings from its seed. */
export const SWARMS = {
  all: (seed: number) => (seed % SLOW_CLUSTERS === SLOW_CLUSTERS - 1 ? drawSlowSwarm(seed) : drawMixedSwarm(seed)),
  servers: withRareLimits(drawServerSwarm),
  replicas: (seed: number): Partial<HostSettings> =>
    seed % TRANSFER_RUNS === TRANSFER_RUNS - 1 ? drawTransferSwarm(seed) : drawLedgerSwarm(seed),
} as const;

function withRareLimits(draw: (seed: number) => Partial<HostSettings>): typeof draw {
  return (seed) => {
    // The seed's own remainders already choose the kind of world and its tasks.
    const usual = { ...draw(seed), hasBareMajority: new Random(seed ^ SALT).oneIn(BARE_MAJORITY_RUNS) };
    const { electionTimeout } = usual.capacity ?? HOST_CAPACITY;
    const drawn = seed % SLOW_RUNS === SLOW_RUNS - 1 ? { ...usual, line: drawLine(seed, electionTimeout) } : usual;
    return seed % EMFILE_RUNS === 0 ? { ...drawn, faults: new Map(drawn.faults).set("emfile", 1) } : drawn;
  };
}

export function swarmOf({
  replicas,
  servers,
}: {
  readonly replicas?: boolean;
  readonly servers?: boolean;
}): keyof typeof SWARMS {
  if (replicas === true) return "replicas";
  return servers === true ? "servers" : "all";
}

/** Draws the settings for a seed: a world of nodes, of servers, or of group hosts. */
export function drawHostSwarm(seed: number): Partial<HostSettings> {
  if (seed % GROUP_HOSTS === GROUP_HOSTS / 2) return drawGroupSwarm(seed);
  return seed % SERVERS === SERVERS - 1 ? drawServerSwarm(seed) : drawNodeSwarm(seed);
}

export function drawGroupSwarm(seed: number): Partial<HostSettings> {
  const random = new Random(new Random(seed).next() ^ ~SALT);
  const pick = (values: readonly number[]) => values[random.below(values.length)] as number;
  const drawn = drawNodeSwarm(seed);
  const faults = new Map(drawn.faults).set("scattered-rot", pick(ROT_FACTORS)).set("bit-rot", pick(ROT_FACTORS) / 3);
  const capacity = { ...HOST_CAPACITY, ...drawn.capacity, leaseDrift: 0 };
  const size = { nodes: pick(HOSTS_OF_GROUPS), groups: pick(GROUPS) };
  if (random.oneIn(2)) faults.set("empty-volume", pick([3, 10]));
  return { ...drawn, ...size, faults, capacity };
}

export function drawNodeSwarm(seed: number): Partial<HostSettings> {
  const random = new Random(new Random(seed).next() ^ SALT);
  const pick = (values: readonly number[]) => values[random.below(values.length)] as number;
  const chance = 1 + random.below(CHANCES);
  const usual = HOST_FAULTS.filter((fault) => fault !== "disaster");
  const kept = usual.filter(() => random.below(CHANCES) < chance);
  const faults = new Map<HostFault, number>(kept.map((fault) => [fault, pick(FACTORS)]));
  const capacity = {
    ...HOST_CAPACITY,
    keepEntries: pick(KEPT),
    leaseDrift: pick(DRIFTS),
    quiesceRounds: pick(QUIESCE_ROUNDS),
  };
  const range = random.oneIn(3) ? STEPS.most : STEPS.most >> 1;
  const drawn = {
    seed,
    nodes: pick(NODES),
    steps: STEPS.least + random.below(range - STEPS.least),
    faults,
    clients: pick(CLIENTS),
    keys: pick(KEYS),
    thinking: pick(THINKING),
    chaos: pick(CHAOS),
    segmentBytes: pick(SEGMENTS),
    snapshotEntries: pick(SNAPSHOTS),
    capacity,
    sessions: { ...SESSION_LIMITS, maxSessions: pick(SESSIONS) },
  };
  if (random.oneIn(DISASTERS)) faults.set("disaster", pick(DISASTER_FACTORS));
  if (random.oneIn(MOVES)) faults.set("move", pick(FACTORS));
  if (random.oneIn(RENEWALS)) faults.set("renewal", 1);
  return drawn;
}
