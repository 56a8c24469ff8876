/**
 * Opens runs in the page, at its start and later: a new cluster, a trace, the run of a seed, a situation, or the scenario of a link.
 */

import { decodeText } from "../../../host/base/text.js";
import type { Remote } from "../rpc.js";
import type { Preset } from "../scenario/preset.js";
import type { Seed } from "../seed.js";
import type { Player } from "./player.js";

/** The cluster that a page begins with. */
export const FIRST: Preset = { nodes: 5, seed: 1 };
/** Longest address that mail and chat programs leave whole. */
const LONGEST_LINK = 8000;

/** Opens a run in a player. */
export type OpenRun = (player: Player) => Promise<void>;

function numberOf(parameters: URLSearchParams, name: string, otherwise: number): number {
  const text = parameters.get(name);
  if (text === null) return otherwise;
  if (!/^\d{1,16}$/.test(text)) throw new Error(`the address has ${name}=${text}, and it must be a whole number`);
  return Number(text);
}

export function seedOf(parameters: URLSearchParams): Seed {
  return {
    seed: numberOf(parameters, "seed", 1),
    nodes: numberOf(parameters, "nodes", 5),
    steps: numberOf(parameters, "steps", 20_000),
    faults: parameters.get("faults") ?? "usual",
    sessions: parameters.has("sessions"),
    liveness: parameters.has("liveness"),
  };
}

/** The URL of the core that the page's address names, beside the page; undefined for the default core. */
export function coreOf(hash: string): string | undefined {
  const name = new URLSearchParams(hash.replace(/^#/, "")).get("core");
  if (name === null) return undefined;
  return new URL(name, document.baseURI).origin === location.origin ? name : undefined;
}

/** Opens what the address names after its "#". */
export async function openAddress(player: Player, hash: string): Promise<void> {
  const parameters = new URLSearchParams(hash.replace(/^#/, ""));
  const scenario = parameters.get("story");
  const run = parameters.get("run");
  const trace = parameters.get("trace");
  const situation = parameters.get("situation");
  if (situation !== null) await openSituation(player, situation);
  else if (scenario !== null) await openRun(player, (remote) => remote.tell(scenario));
  else if (run !== null) await openRun(player, (remote) => remote.openPacked(run));
  else if (trace !== null) await openUrl(player, trace);
  else if (parameters.has("seed")) await openSeed(player, seedOf(parameters));
  else await openCluster(player, { ...FIRST, nodes: numberOf(parameters, "nodes", FIRST.nodes) });
}

/** Opens a new cluster, and starts its time. */
export async function openCluster(player: Player, preset: Preset): Promise<void> {
  await player.open(async (remote) => {
    await remote.begin(preset);
    return undefined;
  });
  player.play(true);
}

/** Opens a situation of the guide to Raft, paused at the end of its first step. */
async function openSituation(player: Player, name: string): Promise<void> {
  await player.open(async (remote) => {
    await remote.situation(name);
    const [branch] = await remote.branches();
    return { branch: 0, tick: 0, position: branch?.outline?.steps[0]?.end };
  });
}

/**
 * Opens a run, and shows its end, where a broken rule would be.
 * @param open opens the run, and resolves with a notice about it, or null
 */
async function openRun(player: Player, open: (remote: Remote) => Promise<string | null>): Promise<void> {
  let remark: string | null = null;
  await player.open(async (remote) => {
    remark = await open(remote);
    const [branch] = await remote.branches();
    return { branch: 0, tick: 0, position: branch?.length ?? 0 };
  });
  if (remark !== null) player.notify(remark);
}

export async function openSeed(player: Player, seed: Seed): Promise<void> {
  await openRun(player, async (remote) => {
    await remote.simulate(seed);
    return null;
  });
}

async function openTrace(player: Player, text: string, name: string): Promise<void> {
  await openRun(player, (remote) => remote.open(text, name));
}

/** Opens a trace that a person has as a file. */
export async function openFile(player: Player, file: File): Promise<void> {
  await openTrace(player, decodeText(new Uint8Array(await file.arrayBuffer()), file.name), file.name);
}

/** Opens a trace that lies beside the page: none from elsewhere, whatever a link says. */
async function openUrl(player: Player, name: string): Promise<void> {
  const url = new URL(name, document.baseURI);
  if (url.origin !== location.origin)
    throw new Error(`the trace lies at ${url.origin}: save it, and drop the file here`);
  const response = await fetch(url);
  if (!response.ok) throw new Error(`there is no trace at ${url.pathname}: ${response.status} ${response.statusText}`);
  await openTrace(player, await response.text(), name);
}

/** The address of a branch as it is now; null if it is too long for a link. */
export async function linkTo({ remote, state }: Player): Promise<string | null> {
  const { kind, packed } = await remote.pack(state.branch);
  const url = new URL(location.href);
  url.hash = `${kind}=${packed}`;
  return url.href.length > LONGEST_LINK ? null : url.href;
}

/** Downloads the current branch as a trace file. */
export async function saveTrace({ remote, state }: Player): Promise<void> {
  const text = await remote.save(state.branch);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "application/jsonl" }));
  link.download = `${state.branches[state.branch]?.name.toLowerCase().replaceAll(/\W+/g, "-") ?? "run"}.trace`;
  link.click();
  URL.revokeObjectURL(link.href);
}
