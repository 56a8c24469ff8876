/** A cluster of the previous release, with a hole in its state, is upgraded under traffic. */

import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const ALARMS = ["corrupt", "programs-differ", "digest-failed", "damage-found"];

function startHall({ defineMachine, startReplica }: typeof present, options: present.ReplicaOptions) {
  const hall = defineMachine({
    name: "hall",
    initial: () => ({ seats: [] as Uint8Array[] }),
    commands: {
      // Every other seat stays a hole. The result tells a hole from undefined, and a Buffer from a Uint8Array.
      book({ seats }, seat: number) {
        seats[2 * seat + 1] = Buffer.from(String(seat));
        return [Object.keys(seats).length, String(seats[1])];
      },
    },
    queries: { booked: ({ seats }) => Object.values(seats).map((name) => Number(String(name))) },
  });
  return startReplica(hall, { ...options, timeout: 60_000, snapshot: { entries: 16 }, capacity: { keepEntries: 0 } });
}

test.each(RELEASES.slice(0, 1))("members of $name keep every booking, and back up at the end", async ({ load }) => {
  const previous: typeof present = await load("");
  const directory = temporaryDirectory();
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const running = new Map<number, Awaited<ReturnType<typeof startHall>>>();
  const [alarms, ledger] = [[] as string[], [] as number[]];
  let isBusy = true;
  onTestFinished(async () => {
    isBusy = false;
    await Promise.all([...running.values()].map((replica) => replica.stop()));
  });
  const start = async (id: number, release: typeof present) => {
    const onNotice = ({ kind, message }: present.ReplicaNotice) => void (ALARMS.includes(kind) && alarms.push(message));
    running.set(id, await startHall(release, { id, members, data: join(directory, `${id}`), onNotice }));
  };
  const replace = async (id: number, release: typeof present) => {
    const replica = running.get(id);
    running.delete(id);
    await replica?.stop();
    await start(id, release);
    const wanted = ledger.length + 20;
    await eventually(
      `member ${id} to serve`,
      async () => (running.get(id)?.isReady && ledger.length > wanted) || undefined,
    );
  };
  await Promise.all(ALL.map((id) => start(id, previous)));
  const traffic = (async () => {
    for (let seat = 0; isBusy; seat++) {
      const replicas = [...running.values()];
      // A member that stops leaves the outcome open, so that booking is not in the ledger.
      await replicas[seat % replicas.length]?.commands.book(seat).then(
        () => ledger.push(seat),
        () => undefined,
      );
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  await eventually("the first bookings", async () => ledger.length > 20 || undefined);
  for (const [id, release] of [
    [1, present],
    [2, present],
    [1, previous],
    [1, present],
    [3, present],
  ] as const)
    await replace(id, release);
  const backup = join(directory, "backup");
  await eventually("a backup", async () =>
    running
      .get(1)
      ?.backup(backup)
      .catch(() => undefined),
  );
  const saved = [...ledger];
  await replace(2, present);
  isBusy = false;
  await traffic;
  const [first, ...others] = await Promise.all([...running.values()].map(({ queries }) => queries.booked()));
  expect(first).toEqual(expect.arrayContaining(ledger));
  expect([others, alarms]).toEqual([[first, first], []]);
  running.set(4, await startHall(present, { data: join(directory, "restored"), restore: backup }));
  expect(await running.get(4)?.queries.booked()).toEqual(expect.arrayContaining(saved.slice(0, 100)));
});
