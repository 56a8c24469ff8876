/** One run of the host world, and its result. */

import { isError } from "../../host/base/realms.js";
import { type CoreModule, shippedCore } from "../../host/core/module.js";
import { GroupWorld } from "./groups/group-world.js";
import { formatHostFaults, type HostFault } from "./kernel/faults.js";
import type { Script } from "./kernel/script.js";
import type { World } from "./kernel/world.js";
import { KvApplication } from "./kv/application.js";
import { KvAppliedLog } from "./kv/checked-kv-machine.js";
import { LedgerWorld } from "./ledger/ledger-world.js";
import { TransferWorld } from "./links/transfer-world.js";
import { NodeWorld } from "./nodes/node-world.js";
import { ServerWorld } from "./servers/server-world.js";
import { type HostSettings, hostSettings } from "./settings.js";

export interface HostRunResult {
  readonly seed: number;
  readonly nodes: number;
  /** Number of events, including those of the recovery. */
  readonly steps: number;
  readonly faultList: string;
  readonly digest: string;
  /** ms of virtual time. */
  readonly virtualMs: number;
  readonly wallMs: number;
  /** Faults injected, by kind. */
  readonly faults: Readonly<Partial<Record<HostFault, number>>>;
  /** Rare paths reached, by name. */
  readonly probes: Readonly<Record<string, number>>;
  readonly elections: number;
  /** The highest log index that was applied. */
  readonly commits: number;
  /** The number of operations that clients have begun. */
  readonly operations: number;
  readonly answered: number;
  /** Election timeouts from the end of the faults until everything was well; null if a rule was broken before. */
  readonly recovery: number | null;
  /** The broken rule; null if there is none. */
  readonly rule: string | null;
  readonly detail: string | null;
  /** The last events before the rule was broken. */
  readonly events: readonly string[];
  readonly core: string;
}

/** In a planned run, faults stop after this multiple of the planned events, even if time is left. */
const MAX_GROWTH = 4;
const MAX_GROWN = 40_000;

/**
 * Runs a world to its end.
 * @returns how long it took to recover, in election timeouts
 */
async function live(world: World, steps: number, script: Script | undefined): Promise<number | undefined> {
  // From here on this is a microtask, as `step` requires.
  await Promise.resolve();
  world.begin();
  while (!isOver(world, steps, script) && (await world.step()));
  if (script !== undefined) script.end = { steps: world.steps, at: world.queue.now };
  const recovery = world.violation === undefined ? await world.finish() : undefined;
  world.isRunning = false;
  await world.close?.();
  return recovery;
}

/** Whether faults stop now. A run with fewer faults has more events in the same time, but each fault still comes at its
 * time. */
function isOver({ queue, steps }: World, planned: number, script: Script | undefined): boolean {
  const end = script?.plan?.end;
  if (end === undefined) return steps >= planned;
  return (steps >= end.steps && queue.now >= end.at) || steps >= Math.max(MAX_GROWN, MAX_GROWTH * planned);
}

/** Calls `run`, and checks that no promise was rejected without a handler, which would end a real process. */
async function guarded<T>(world: World, run: () => Promise<T>): Promise<T> {
  const onRejection = (error: unknown) => {
    const what = isError(error) ? error.stack : String(error);
    world.violate("unhandled rejection", `${what}`);
  };
  process.on("unhandledRejection", onRejection);
  try {
    const result = await run();
    // They are reported when no tick is left.
    await new Promise((resolve) => setImmediate(resolve));
    return result;
  } finally {
    process.off("unhandledRejection", onRejection);
  }
}

/** Creates the kind of world that the settings ask for. It has not begun yet. */
export function createWorld(settings: HostSettings, core: CoreModule = shippedCore(), script?: Script): World {
  const { groups, line, replicas, servers, transfers } = settings;
  if (transfers !== undefined && line !== undefined) return new TransferWorld({ ...settings, line, transfers }, script);
  if (replicas !== undefined) return new LedgerWorld({ ...settings, replicas }, core, script);
  if (groups !== undefined) return new GroupWorld({ ...settings, groups }, core, script);
  if (servers !== undefined) return new ServerWorld({ ...settings, servers }, core, script);
  const application = settings.application ?? {
    createLog: (violate) => new KvAppliedLog(violate),
    create: (world) => new KvApplication(world, settings),
  };
  return new NodeWorld(settings, application, core, script);
}

export async function runHostWorld(
  given: Partial<HostSettings> = {},
  core: CoreModule = shippedCore(),
): Promise<HostRunResult> {
  return runScript(hostSettings(given), core);
}

/**
 * Runs a world whose faults are recorded, or come from a plan.
 * @param onStep receives the world after each of its events
 */
export async function runScript(
  settings: HostSettings,
  core: CoreModule,
  script?: Script,
  onStep?: (world: World) => void,
): Promise<HostRunResult> {
  const world = createWorld(settings, core, script);
  if (onStep !== undefined) world.afterStep = () => onStep(world);
  return runWorld(world, settings, core);
}

/** Runs a world that has not begun. */
export async function runWorld(world: World, settings: HostSettings, core: CoreModule): Promise<HostRunResult> {
  const start = performance.now();
  const { script } = world.faults;
  const recovery = await guarded(world, () => live(world, settings.steps, script));
  const { violation } = world;
  return {
    seed: settings.seed,
    nodes: settings.nodes,
    steps: world.steps,
    faultList: formatHostFaults(settings.faults),
    digest: world.digest.hex(),
    virtualMs: world.milliseconds,
    wallMs: Math.round(performance.now() - start),
    faults: world.faults.counts,
    probes: world.reached(),
    elections: world.elections,
    ...world.totals(),
    recovery: recovery ?? null,
    rule: violation?.rule ?? null,
    detail: violation?.detail ?? null,
    events: violation?.events ?? [],
    core: core.sha256,
  };
}
