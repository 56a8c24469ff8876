/** Subjects of `simulate` that are hard to tell apart: correct machines that look suspicious, and bugs that look harmless. */

import { appendFileSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { defineDurableMachine, defineMachine } from "../../../host/index.js";
import { type Random, simulate } from "../../../sim/index.js";
import type { Subject } from "./machines.js";

interface Link {
  readonly key: bigint;
  value: unknown;
  previous: Link;
  next: Link;
}

/** An LRU cache. Its state is circular and has odd values, its results are parts of the state, and it memoizes in a variable of the module. */
export function lru(): Subject {
  const CAPACITY = 4;
  const squares = new Map<bigint, bigint>();
  const square = (key: bigint) => squares.get(key) ?? squares.set(key, key * key).get(key);
  const unlink = ({ next, previous }: Link) => {
    previous.next = next;
    next.previous = previous;
  };
  const machine = defineMachine({
    name: "lru",
    initial() {
      const head = { key: -1n, value: undefined } as Link;
      Object.assign(head, { previous: head, next: head });
      return { head, links: new Map<bigint, Link>(), hits: Object.create(null) as Record<string, number> };
    },
    commands: {
      put({ head, hits, links }, { key, value }: { key: bigint; value: unknown }) {
        const old = links.get(key);
        if (old !== undefined) unlink(old);
        const link = { key, value, previous: head, next: head.next };
        head.next.previous = link;
        head.next = link;
        links.set(key, link);
        const name = old === undefined ? "__proto__" : String(square(key));
        hits[name] = (hits[name] ?? 0) + 1;
        if (links.size <= CAPACITY) return hits;
        links.delete(head.previous.key);
        unlink(head.previous);
        return old?.value;
      },
    },
    queries: { peek: ({ links }, key: bigint) => links.get(key)?.value, keys: ({ links }) => new Set(links.keys()) },
  });
  const values = [
    Number.NaN,
    -0,
    undefined,
    "\ud800",
    new Date(1),
    Uint8Array.of(1),
    new Map([[{ a: 1 }, new Set([[]])]]),
  ];
  const key = (random: Random) => BigInt(random.below(7)) << 60n;
  return (options) =>
    simulate(machine, {
      generate: {
        put: (random) => ({ key: key(random), value: random.pick(values) }),
        peek: key,
        keys: () => undefined,
      },
      invariants: { "the newest link is known": ({ head, links }) => head.next === (links.get(head.next.key) ?? head) },
      ...options,
    });
}

interface Room {
  readonly topic: string;
  readonly guests: string[];
  host?: string;
}

export function chat(
  bug?: "shallow defaults" | "global regexp" | "setting in the module" | "process id" | "counter wraps",
): Subject {
  const DEFAULTS: Room = { topic: "none", guests: [] };
  const MENTION = new RegExp("@\\w+", bug === "global regexp" ? "g" : "");
  const settings = { maxLength: 20 };
  const machine = defineMachine({
    name: "chat",
    initial: () => ({
      rooms: new Map<string, Room>(),
      settings: { maxLength: 20 },
      posts: 0,
      unread: bug === "counter wraps" ? new Uint8Array(1) : [0],
    }),
    commands: {
      enter({ rooms }, { name, user }: { name: string; user: string }) {
        const room = rooms.get(name) ?? (bug === "shallow defaults" ? { ...DEFAULTS } : structuredClone(DEFAULTS));
        rooms.set(name, room);
        if (!room.guests.includes(user)) room.guests.push(user);
        room.host ??= bug === "process id" ? `${user}@${process.pid}` : user;
      },
      limit(state, maxLength: number) {
        (bug === "setting in the module" ? settings : state.settings).maxLength = maxLength;
      },
      post(state, text: string) {
        if (text.length > (bug === "setting in the module" ? settings : state.settings).maxLength) return "too long";
        state.posts += 8;
        state.unread[0] = (state.unread[0] ?? 0) + 8;
        return MENTION.test(text) ? "mentions" : "plain";
      },
    },
  });
  return (options) =>
    simulate(machine, {
      generate: {
        enter: (random) => ({ name: random.pick(["red", "blue"]), user: random.pick(["ada", "bob", "cy"]) }),
        limit: (random) => random.pick([10, 20]),
        post: (random) => random.pick(["hello", "hi @ada", "a rather long one"]),
      },
      invariants: { "every post is unread": ({ posts, unread }) => posts === unread[0] },
      ...options,
    });
}

interface Tickets {
  readonly file: string;
  index: number;
  tickets: string[];
  /** A cache of the number of tickets. */
  count: number;
  /** The transactions in the file, which differ from member to member. */
  lines: number;
}

/** A durable machine that is synchronous, appends to its file, and has a digest. */
export function tickets(bug?: "restore keeps a cache" | "digest counts transactions" | "digest throws"): Subject {
  const load = (file: string): Tickets => {
    const lines = existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : [];
    const batches = lines.map((line) => JSON.parse(line) as [index: number, ...tickets: string[]]);
    const all = batches.flatMap(([, ...added]) => added);
    return { file, index: batches.at(-1)?.[0] ?? 0, tickets: all, count: all.length, lines: lines.length };
  };
  const machine = defineDurableMachine({
    name: "tickets",
    open: ({ directory = "" }) => load(join(directory, "tickets.jsonl")),
    appliedIndex: ({ index }) => index,
    transaction(store, index, apply) {
      const before = store.tickets.length;
      void apply();
      appendFileSync(store.file, `${JSON.stringify([index, ...store.tickets.slice(before)])}\n`);
      store.index = index;
      store.lines++;
    },
    snapshot: (store) => [Buffer.from(`${JSON.stringify([store.index, ...store.tickets])}\n`)],
    async restore({ count, file }, snapshot) {
      writeFileSync(`${file}.new`, await buffer(snapshot));
      renameSync(`${file}.new`, file);
      return bug === "restore keeps a cache" ? { ...load(file), count } : load(file);
    },
    digest(store) {
      if (bug === "digest throws") throw new Error("no such table");
      return bug === "digest counts transactions" ? [store.lines, ...store.tickets] : store.tickets;
    },
    commands: { sell: (store, buyer: string) => void store.tickets.push(`${++store.count} ${buyer}`) },
    queries: { last: (store) => store.tickets.at(-1) },
  });
  return (options) =>
    simulate(machine, {
      generate: { sell: (random) => random.pick(["ada", "bob"]), last: () => undefined },
      ...options,
    });
}
