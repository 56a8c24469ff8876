/** Outboxes in the world of replicas: every item is sent, and only a fault repeats one. */

import { expect, it } from "vitest";
import type { Machine, OutboxContext } from "../../../../host/index.js";
import type { HostFault } from "../../../../sim/host-world/kernel/faults.js";
import type { ProgramFactory } from "../../../../sim/host-world/replicas/context.js";
import { ReplicaWorld } from "../../../../sim/host-world/replicas/replica-world.js";
import { HOST_CAPACITY } from "../../../../sim/host-world/settings.js";
import { byExtent } from "../../../support/extent.js";
import { durableOffice, emptyOffice, NAMES, type Office, office } from "./post-office.js";

const SEEDS = byExtent({ quick: 4, all: 30 });
const CONCURRENCY = 4;
const DURATION_MS = 8000;
const PLANNED: HostFault[] = ["transfer", "membership", "snapshot"];
const FAULTS: HostFault[] = ["kill", "power", "pause", "partition", "drop", "delay", "duplicate", "lost", "eio"];

/**
 * Posts mail while the leader is restarted again and again. Odd seeds run the durable machine.
 * @returns for each repeat of an item, the term in which the receiver had accepted it before
 */
async function run(seed: number, faults: HostFault[]): Promise<number[]> {
  const files: Office[] = [];
  const posted: number[] = [];
  const acceptedIn = new Map<number, number>();
  const repeats: number[] = [];
  const programOf: ProgramFactory = ({ id: member, isAlive }) => {
    files[member] ??= emptyOffice();
    return {
      machine: (seed % 2 === 0 ? office : durableOffice(files[member], isAlive)) as Machine,
      observer: {},
      started(replica, runtime) {
        const send = async ({ id }: { id: number }, { token }: OutboxContext) => {
          if (!isAlive() || random.oneIn(8)) throw new Error("the receiver is down");
          const earlier = acceptedIn.get(id);
          if (earlier === token) world.violate("outbox", `item ${id} is sent twice in term ${token}`);
          if (earlier !== undefined) repeats.push(earlier);
          acceptedIn.set(id, token);
          await new Promise<void>((resolve) => runtime.after(random.below(200), resolve));
        };
        replica.outbox({ ...NAMES, send, concurrency: CONCURRENCY });
      },
    };
  };
  const mix = new Map(faults.map((fault) => [fault, 1]));
  const settings = { seed, faults: mix, chaos: 600, members: 3, capacity: HOST_CAPACITY, snapshotEntries: 100 };
  const world: ReplicaWorld = new ReplicaWorld(settings, programOf, undefined);
  const random = world.fork();
  const post = async () => {
    for (let id = 1; world.isServing; id++) {
      await world.sleep(random.below(60));
      const leader = world.leader();
      await world.within(500, async () => leader?.commands["post"]?.([id]).then(() => posted.push(id)));
      if (id % 70 === 0 && !world.operator.isBusy) world.hosts.find((host) => host.id === leader?.id)?.stop();
    }
  };
  world.begin();
  world.spawn(post());
  while (world.milliseconds < DURATION_MS && (await world.step()));
  await world.finish(() => (posted.every((id) => acceptedIn.has(id)) ? undefined : "an item was never sent"));
  await world.close();
  expect(world.violation, `seed ${seed}`).toBeUndefined();
  expect(posted.length, `seed ${seed}`).toBeGreaterThan(0);
  expect([...world.probes.keys()], `seed ${seed}`).not.toContain("notice: outbox-stuck");
  return repeats;
}

it("repeats no item through restarts, transfers and replacements of members", async () => {
  for (let seed = 1; seed <= SEEDS; seed++) expect(await run(seed, PLANNED), `seed ${seed}`).toEqual([]);
}, 300_000);

it("sends every item under faults, and repeats only those that a leader had in flight", async () => {
  let most = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const repeats = await run(seed, [...PLANNED, ...FAULTS]);
    most = Math.max(most, ...repeats.map((term) => repeats.filter((each) => each === term).length));
  }
  expect(most).toBe(CONCURRENCY);
}, 300_000);
