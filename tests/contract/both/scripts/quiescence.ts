/** Quiescence of idle groups. */

import { expect } from "vitest";
import type { Script } from "../script.js";

const QUIESCES = { quiesceRounds: 3 };

export const quiescence: readonly Script[] = [
  {
    title: "an idle group quiesces, and wakes for a write",
    setting: { members: 3, capacity: QUIESCES },
    states: ["a write: it wakes everybody and is committed at once, without any timer"],
    tell: async (c) => {
      await c.commit("a");
      await c.until("all quiesce", () => c.ids.every((id) => c.node(id).isQuiescent));
      await c.commit("b");
      await c.agree();
      for (const id of c.ids) expect(c.node(id).commands).toEqual(["a", "b"]);
      await c.until("all quiesce again", () => c.ids.every((id) => c.node(id).isQuiescent));
    },
  },
  {
    title: "a group that was not told to quiesce does not",
    setting: { members: 3 },
    states: ["a group that was not told to quiesce does not"],
    tell: async (c) => {
      await c.commit("a");
      await c.pass(4);
      expect(c.ids.filter((id) => c.node(id).isQuiescent)).toEqual([]);
    },
  },
  {
    title: "a read wakes a quiescent group, on the leader and on a follower",
    setting: { members: 3, capacity: QUIESCES },
    states: ["a read on the leader, which takes a round as ever", "a read on a follower"],
    tell: async (c) => {
      await c.commit("a");
      for (const id of c.ids) {
        await c.until("all quiesce", () => c.ids.every((node) => c.node(node).isQuiescent));
        expect(await c.read(id)).toEqual(["a"]);
      }
    },
  },
  {
    title: "a member that cannot be reached keeps its group awake, and it quiesces when that one is back",
    setting: { members: 3, capacity: QUIESCES },
    states: ["a member that cannot be reached keeps the group awake, and it quiesces when that one is back"],
    tell: async (c) => {
      await c.commit("a");
      const leader = await c.leader();
      const away = (leader % 3) + 1;
      await c.crash(away);
      await c.commit("b");
      await c.pass(4);
      expect(c.ids.filter((id) => c.node(id).isUp && c.node(id).isQuiescent)).toEqual([]);
      await c.restart(away);
      await c.until("all quiesce", () => c.ids.every((id) => c.node(id).isQuiescent));
      expect(c.node(away).commands).toEqual(["a", "b"]);
    },
  },
  {
    title: "a leader that dies while quiescent is missed as soon as somebody reads",
    setting: { members: 3, capacity: QUIESCES },
    states: [
      "a leader that dies while quiescent is missed as soon as somebody reads: the read is refused, and the next one answered",
    ],
    tell: async (c) => {
      await c.commit("a");
      await c.until("all quiesce", () => c.ids.every((id) => c.node(id).isQuiescent));
      const dead = await c.leader();
      await c.crash(dead);
      expect(await c.read((dead % 3) + 1)).toEqual(["a"]);
      await c.commit("b");
      await c.restart(dead);
      await c.agree();
      await c.until("all quiesce again", () => c.ids.every((id) => c.node(id).isQuiescent));
    },
  },
  {
    title: "members come to a quiescent group, and quiesce with it",
    setting: { members: 3, strangers: 1, capacity: QUIESCES },
    states: ["a change of members, and the new one quiesces with the others"],
    tell: async (c) => {
      await c.commit("a");
      await c.until("all quiesce", () => [1, 2, 3].every((id) => c.node(id).isQuiescent));
      await c.become(1, 2, 3, 4);
      await c.until("all quiesce again", () => c.ids.every((id) => c.node(id).isQuiescent));
      expect(c.node(4).commands).toEqual(["a"]);
    },
  },
  {
    title: "leadership is handed over while quiescent, and the group quiesces again",
    setting: { members: 3, capacity: QUIESCES },
    states: ["a transfer, which is done at once"],
    tell: async (c) => {
      await c.commit("a");
      await c.until("all quiesce", () => c.ids.every((id) => c.node(id).isQuiescent));
      await c.handOver(((await c.leader()) % 3) + 1);
      await c.until("all quiesce again", () => c.ids.every((id) => c.node(id).isQuiescent));
    },
  },
];
