/** Many watches are told over several ticks. */

import { expect, test } from "vitest";
import { KeySpace } from "../../../../../host/kv/key-space.js";
import { goTo, Watch } from "../../../../../host/server/service/watch/watch.js";
import { WatchHub } from "../../../../../host/server/service/watch/watch-hub.js";

test("when a snapshot replaces the keys, watches learn it some at a time, and those that have ended do not", () => {
  let space = new KeySpace();
  const later: (() => void)[] = [];
  const push = (action: () => void) => void later.push(action);
  const hub = new WatchHub({ space: () => space, later: push, next: push });
  const woken: number[] = [];
  const watches = Array.from({ length: 1000 }, (_, id) => {
    const watch = new Watch(id, { key: Buffer.from("a"), end: Buffer.from("b") }, 1, () => void woken.push(id));
    hub.add(watch);
    return watch;
  });
  space = new KeySpace();
  hub.restored();
  for (const watch of watches.slice(0, 10)) hub.remove(watch);
  const turns: number[] = [];
  while (later.length > 0) {
    // Nobody is told that all is read before everybody has looked.
    const before = woken.length;
    for (const action of later.splice(0)) action();
    turns.push(woken.length - before);
  }
  expect(Math.max(...turns)).toBeLessThan(300);
  expect(woken.sort((one, other) => one - other)).toEqual(watches.slice(10).map(({ id }) => id));
  expect(hub.catchUp()).toBe(true);
});

test("to tell many watches of a change looks at each of them a few times, however many steps it takes", () => {
  const space = new KeySpace();
  space.raise(1);
  const later: (() => void)[] = [];
  const push = (action: () => void) => void later.push(action);
  const hub = new WatchHub({ space: () => space, later: push, next: push });
  const key = Buffer.from("a");
  let looks = 0;
  const woken: Watch[] = [];
  const watches = Array.from({ length: 5000 }, (_, id) => {
    const watch = new Watch(id, { key, end: Buffer.from("b") }, space.revision + 1, (told) => void woken.push(told));
    hub.add(watch);
    hub.markSynced(watch);
    let isUnsynced = false;
    Object.defineProperty(watch, "isUnsynced", {
      get: () => {
        looks++;
        return isUnsynced;
      },
      set: (value: boolean) => {
        isUnsynced = value;
      },
    });
    return watch;
  });
  // One begins later, and one has ended.
  goTo(watches[17] as Watch, space.revision + 2);
  hub.remove(watches[18] as Watch);
  for (const change of [1, 2]) {
    space.put({ key, value: key, revision: space.history.revision + 1, index: change, lease: 0n });
    space.history.complete();
    looks = 0;
    hub.changed();
    const told = new Set<number>();
    while (later.length > 0) {
      for (const action of later.splice(0)) action();
      // They read what there is before others are told.
      for (const watch of woken.splice(0)) {
        expect(told).not.toContain(watch.id);
        told.add(watch.id);
        goTo(watch, space.revision + 1);
        hub.markSynced(watch);
      }
    }
    expect(told.size).toBe(change === 1 ? 4998 : 4999);
    expect(looks).toBeLessThan(5 * watches.length);
  }
});

test("watches of the same range share its bytes, and keep their own filters", () => {
  const hub = new WatchHub({ space: () => new KeySpace(), later: () => undefined, next: () => undefined });
  const add = (id: number, key: string, end: string | undefined) => {
    const request = { id, key: Buffer.from(key), end: end === undefined ? end : Buffer.from(end), prevKv: id > 1 };
    const watch = new Watch(id, request, 1, () => undefined);
    hub.add(watch);
    return watch;
  };
  for (const end of [undefined, "b", "\0"]) {
    const [first, second, other] = [add(1, "a", end), add(2, "a", end), add(3, "aa", end)];
    expect(second.request.key).toBe(first.request.key);
    expect(second.request.end).toBe(first.request.end);
    expect(second.end).toBe(first.end);
    expect([first, second].map(({ request }) => [request.id, request.prevKv])).toEqual([
      [1, false],
      [2, true],
    ]);
    expect(Buffer.from(other.request.key).toString()).toBe("aa");
  }
});

test("watches of other prefixes do not delay an event", () => {
  const space = new KeySpace();
  space.raise(1);
  const later: (() => void)[] = [];
  const push = (action: () => void) => void later.push(action);
  const hub = new WatchHub({ space: () => space, later: push, next: push });
  const woken: number[] = [];
  for (let id = 0; id < 2000; id++) {
    const range = { key: Buffer.from(`p/${id}/`), end: Buffer.from(`p/${id}0`) };
    const watch = new Watch(id, range, space.revision + 1, () => void woken.push(id));
    hub.add(watch);
    hub.markSynced(watch);
  }
  for (const name of [...Array.from({ length: 1000 }, (_, at) => `q/${at}`), "p/7/x"]) {
    space.put({ key: Buffer.from(name), value: Buffer.of(), revision: 1, index: 1, lease: 0n });
  }
  space.history.complete();
  hub.changed();
  let steps = 0;
  for (; later.length > 0; steps++) later.shift()?.();
  expect(woken).toEqual([7]);
  expect(steps).toBeLessThan(10);
});
