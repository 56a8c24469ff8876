/** Machines in memory. The comment on each names its bug. */

import * as v from "valibot";
import { between, id, inMemory, refuse, type Twins, text } from "./define.js";

const MINUTE = 60_000;
const found = <Item>(item: Item | undefined) => item ?? refuse("not found");
const all = <Item>(items: Map<unknown, Item>, holds: (item: Item) => boolean) => [...items.values()].every(holds);

export const IN_MEMORY = {
  // A finished job stays among the suspects, and the next sweep queues it again.
  "stalled job": (hasBug) =>
    inMemory(
      () => ({
        jobs: new Map<number, { token?: string; until: number }>(),
        waiting: [] as number[],
        suspects: new Set<number>(),
      }),
      (command) => ({
        push: command(
          { body: text },
          ({ jobs, waiting }, _, { index }) => jobs.set(index, { until: Infinity }) && waiting.push(index) > 0,
        ),
        take: command({}, ({ jobs, waiting }, _, { now, random }) => {
          const [id, token] = [found(waiting.shift()), random().toString(36)];
          jobs.set(id, { token, until: now + MINUTE });
          return { id, token };
        }),
        finish: command({ id, token: text }, ({ jobs, suspects }, { id, token }) => {
          if (jobs.get(id)?.token !== token) refuse("not the holder");
          jobs.delete(id);
          if (!hasBug) suspects.delete(id);
        }),
        sweep: command({}, (state, _, { now }) => {
          for (const id of state.suspects) if (state.jobs.has(id)) state.jobs.set(id, { until: Infinity });
          state.waiting.push(...state.suspects);
          state.suspects = new Set([...state.jobs].filter(([, { until }]) => until < now).map(([id]) => id));
        }),
      }),
      ({ jobs, waiting }) => waiting.every((id) => jobs.has(id)),
    ),

  // A ring of 256 slots grows without being unwrapped.
  "ring buffer": (hasBug) =>
    inMemory(
      () => ({ slots: Array<number>(256).fill(0), head: 0, size: 0, next: 1 }),
      (command) => ({
        push: command({}, (ring) => {
          const { head, size, slots } = ring;
          if (size === slots.length && !hasBug) slots.push(...slots.splice(0, head));
          if (size === slots.length)
            Object.assign(ring, { slots: [...slots, ...slots.map(() => 0)], head: hasBug ? head : 0 });
          ring.slots[(ring.head + ring.size++) % ring.slots.length] = ring.next++;
        }),
        take: command({}, (ring) => {
          ring.size = (ring.size || refuse("empty")) - 1;
          ring.head = (ring.head + 1) % ring.slots.length;
        }),
      }),
      ({ head, next, size, slots }) => size < 2 || slots[(head + size - 2) % slots.length] === next - 2,
    ),

  // Steady use evades the limit of 12 hours.
  "endless session": (hasBug) =>
    inMemory(
      () => new Map<string, { since: number; until: number }>(),
      (command) => ({
        login: command({}, (sessions, _, { now, random }) => {
          const token = random().toString(36);
          sessions.set(token, { since: now, until: now + 30 * MINUTE });
          return { token };
        }),
        touch: command({ token: text }, (sessions, { token }, { now }) => {
          const session = found(sessions.get(token));
          if (session.until <= now) refuse("expired");
          session.until = Math.min(now + 30 * MINUTE, hasBug ? Infinity : session.since + 720 * MINUTE);
        }),
      }),
      (sessions) => all(sessions, ({ since, until }) => until - since <= 720 * MINUTE),
    ),

  // A renewal on the 31st skips a month.
  "monthly renewal": (hasBug) =>
    inMemory(
      () => new Map<string, [from: Date, to: Date]>(),
      (command) => ({
        subscribe: command(
          {},
          (plans, _, { now, user }) => !plans.has(user) && void plans.set(user, [new Date(0), new Date(now)]),
        ),
        renew: command({}, (plans, _, { user }) => {
          const [, from] = found(plans.get(user));
          const to = new Date(from);
          to.setUTCMonth(to.getUTCMonth() + 1, Math.min(hasBug ? 31 : 28, to.getUTCDate()));
          plans.set(user, [from, to]);
        }),
      }),
      (plans) => all(plans, ([from, to]) => from.getTime() === 0 || to.getUTCMonth() === (from.getUTCMonth() + 1) % 12),
    ),

  // A move looks for a cycle only four levels up.
  "folder cycle": (hasBug) => {
    const ancestors = (parents: Map<number, number>, id: number | undefined, depth: number): number[] =>
      id === undefined || depth === 0 ? [] : [id, ...ancestors(parents, parents.get(id), depth - 1)];
    return inMemory(
      () => new Map<number, number>(),
      (command) => ({
        create: command({ name: text, parentId: v.optional(id) }, (parents, { parentId }, { index }) => {
          if (parentId !== undefined) found(parents.get(parentId));
          return parents.set(index, parentId ?? 0) && { id: index };
        }),
        move: command({ id, parentId: id }, (parents, { id, parentId }) => {
          found(parents.get(id) === undefined ? undefined : parents.get(parentId));
          if (ancestors(parents, parentId, hasBug ? 4 : Infinity).includes(id)) refuse("a cycle");
          parents.set(id, parentId);
        }),
      }),
      (parents) => [...parents.keys()].slice(-20).every((id) => !ancestors(parents, parents.get(id), 8).includes(id)),
    );
  },

  // When an editor loses access, those whom their guests have invited keep it.
  "shared document": (hasBug) =>
    inMemory(
      () => new Map<number, Map<string, string>>(),
      (command) => ({
        create: command(
          { title: text },
          (documents, _, { index, user }) => documents.set(index, new Map([[user, user]])) && { id: index },
        ),
        share: command({ documentId: id, userId: text }, (documents, { documentId, userId }, { user }) => {
          const grants = found(documents.get(documentId));
          return grants.has(user) && !grants.has(userId) && void grants.set(userId, user);
        }),
        revoke: command({ documentId: id, userId: text }, (documents, { documentId, userId }, { user }) => {
          const grants = found(documents.get(documentId));
          if (grants.get(userId) !== user || userId === user) refuse("not your guest");
          const gone = new Set([userId]);
          for (const [guest, host] of grants) if (hasBug ? host === userId : gone.has(host)) gone.add(guest);
          for (const guest of gone) grants.delete(guest);
        }),
      }),
      (documents) => all(documents, (grants) => all(grants, (host) => grants.has(host))),
    ),

  // A block cancels only the requests that the blocker has received.
  "blocked friend": (hasBug) =>
    inMemory(
      () => ({
        users: new Set<string>(),
        asked: new Set<string>(),
        friends: new Set<string>(),
        blocked: new Set<string>(),
      }),
      (command) => {
        const pairs = (one: string, other: string) =>
          [JSON.stringify([one, other]), JSON.stringify([other, one])] as const;
        return {
          register: command({ name: text }, ({ users }, _, { user }) => !users.has(user) && void users.add(user)),
          ask: command({ userId: text }, ({ asked, blocked, users }, { userId }, { user }) => {
            if (userId === user || !users.has(user) || !users.has(userId)) refuse("no such user");
            return !pairs(user, userId).some((pair) => blocked.has(pair)) && void asked.add(pairs(user, userId)[0]);
          }),
          accept: command({ userId: text }, ({ asked, friends }, { userId }, { user }) => {
            if (!asked.delete(pairs(userId, user)[0])) refuse("no request");
            for (const pair of pairs(user, userId)) friends.add(pair);
          }),
          block: command({ userId: text }, ({ asked, blocked, friends }, { userId }, { user }) => {
            const [sent, received] = pairs(user, userId);
            blocked.add(sent);
            for (const pair of [sent, received]) friends.delete(pair);
            for (const pair of hasBug ? [received] : [sent, received]) asked.delete(pair);
          }),
        };
      },
      ({ blocked, friends }) => [...friends].every((pair) => !blocked.has(pair)),
    ),

  // After a retraction, the runner-up leads again, but their money is not held again.
  "retracted bid": (hasBug) =>
    inMemory(
      () => ({ lots: new Map<number, { seller: string; bids: [string, number][] }>(), held: 0 }),
      (command) => ({
        list: command(
          { title: text },
          ({ lots }, _, { index, user }) => lots.set(index, { seller: user, bids: [] }) && { lotId: index },
        ),
        bid: command({ lotId: id, cents: between(1, 1e6) }, (state, { cents, lotId }, { user }) => {
          const { bids, seller } = found(state.lots.get(lotId));
          const [leader, best = 0] = bids.at(-1) ?? [];
          if (user === seller || user === leader || cents < best + 100) refuse("not a valid bid");
          bids.push([user, cents]);
          state.held += cents - best;
        }),
        retract: command({ lotId: id }, (state, { lotId }, { user }) => {
          const { bids } = found(state.lots.get(lotId));
          if (bids.at(-1)?.[0] !== user) refuse("not the leader");
          state.held -= found(bids.pop())[1];
          if (!hasBug || bids.length < 2) state.held += bids.at(-1)?.[1] ?? 0;
        }),
      }),
      ({ held, lots }) => [...lots.values()].reduce((sum, { bids }) => sum + (bids.at(-1)?.[1] ?? 0), 0) === held,
    ),

  // At the very moment of its expiry, a hold can be both taken over and confirmed.
  "expiring hold": (hasBug) =>
    inMemory(
      () => new Map<number, { seat: number; until: number }>(),
      (command) => ({
        hold: command({ seat: between(1, 40) }, (holds, { seat }, { index, now }) => {
          if (!all(holds, (hold) => hold.seat !== seat || hold.until <= now)) refuse("taken");
          return holds.set(index, { seat, until: now + 7.5 * MINUTE }) && { holdId: index };
        }),
        confirm: command({ holdId: id }, (holds, { holdId }, { now }) => {
          const hold = found(holds.get(holdId));
          hold.until = now < hold.until + Number(hasBug) ? Infinity : refuse("expired");
        }),
      }),
      (holds) => {
        const sold = [...holds.values()].filter(({ until }) => until === Infinity);
        return new Set(sold.map(({ seat }) => seat)).size === sold.length;
      },
    ),

  // Keys are joined with a colon, which a name may contain.
  "joined key": (hasBug) =>
    inMemory(
      () => ({ values: new Map<string, string>(), count: 0 }),
      (command) => ({
        put: command({ bucket: text, name: text }, (state, { bucket, name }) => {
          state.count += Number(!state.values.has(`${bucket}:${name}`));
          state.values.set(`${bucket}:${name}`, bucket);
        }),
        drop: command({ bucket: text }, (state, { bucket }) => {
          for (const [key, owner] of state.values) {
            if (owner === bucket) state.count--;
            if (owner === bucket || (hasBug && key.startsWith(`${bucket}:`))) state.values.delete(key);
          }
        }),
      }),
      ({ count, values }) => count === values.size,
    ),
} satisfies Twins;
