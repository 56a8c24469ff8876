/** The tour: ten scenes, from one node to new members, each finished by doing the thing. */

import type { Scene } from "../../scene/scene.js";
import { isCutOff, type Lesson, leaderIn, members, type Task } from "./lesson.js";

const isDown = (scene: Scene) => members(scene).some((node) => !node.up);
const allHold = (scene: Scene, index: number) => members(scene).every((node) => !node.up || node.commit >= index);

/** The task of writing something and seeing it committed. */
const WRITE: Task = {
  say: "Write something.",
  isDone: (scene, start) => scene.committed > start.committed,
};

export const LESSONS: readonly Lesson[] = [
  {
    title: "One node",
    text: [
      "A cluster of one is a log on a disk. The node is its own majority, so it elects itself.",
      "A write is first an entry in the log: dashed while the disk is busy with it, then outlined, and filled once it is committed.",
    ],
    tasks: [WRITE],
    end: "It is committed as soon as it is on the only disk there is. If that disk is lost, so is everything. That is why there are more nodes.",
    preset: { nodes: 1, seed: 1 },
    isLed: true,
    speed: 0.25,
  },
  {
    title: "An election",
    text: [
      "Nobody leads yet. Each node waits for a while, and the arc around it shows how long. The first to lose patience asks the others for their votes.",
      "You need not wait for it: select a node and fire its timer.",
    ],
    tasks: [{ say: "Let somebody be elected.", isDone: (scene) => leaderIn(scene) !== undefined }],
    end: "A node votes once in a term, and it takes a majority to lead. So there is never more than one leader in a term.",
    preset: { nodes: 3, seed: 4 },
    isLed: false,
    speed: 0.5,
  },
  {
    title: "A write",
    text: [
      "The leader takes the write, and sends it to the others. Each of them answers once the entry is on its disk.",
      "Follow the squares that go out, and the ticks that come back.",
    ],
    tasks: [WRITE, { say: "Wait until all nodes know.", isDone: (scene) => allHold(scene, scene.committed) }],
    end: "Two of three disks are enough for the leader to say yes. The others learn of it with the next heartbeat.",
    preset: { nodes: 3, seed: 1 },
    isLed: true,
    speed: 0.25,
  },
  {
    title: "A follower fails",
    text: ["Nodes fail, and the cluster does not mind as long as a majority is left."],
    tasks: [
      {
        say: "Select a follower, and crash it.",
        isDone: (scene) => isDown(scene) && leaderIn(scene) !== undefined,
      },
      WRITE,
      { say: "Restart it, and see it catch up.", isDone: (scene) => !isDown(scene) && allHold(scene, scene.committed) },
    ],
    end: "It had on its disk what it had promised, and the leader sent the rest.",
    preset: { nodes: 3, seed: 2 },
    isLed: true,
    speed: 0.5,
  },
  {
    title: "The leader fails",
    text: ["The heartbeats stop. After a while somebody notices."],
    tasks: [
      {
        say: "Crash the leader.",
        isDone: (scene, start) => scene.nodes.some((node) => !node.up && node.id === leaderIn(start)?.id),
      },
      {
        say: "Wait for the next one.",
        isDone: (scene, start) => (leaderIn(scene)?.term ?? 0) > Math.max(...start.nodes.map((node) => node.term)),
      },
    ],
    end: "The new leader has a later term, and every entry that was committed: nobody votes for a log that is behind their own.",
    preset: { nodes: 5, seed: 3 },
    isLed: true,
    speed: 1,
  },
  {
    title: "No majority",
    text: ["Two of three nodes down: one is left, and one cannot know what the others have promised."],
    tasks: [
      { say: "Crash both followers.", isDone: (scene) => members(scene).filter((node) => node.up).length === 1 },
      {
        say: "See the leader give up: it reaches no majority.",
        isDone: (scene) => leaderIn(scene) === undefined,
      },
      { say: "Restart one of them.", isDone: (scene, start) => scene.committed > start.committed },
    ],
    end: "Without a majority nobody leads and nothing is committed, and nothing is lost either. That is the price of never being wrong.",
    preset: { nodes: 3, seed: 5 },
    isLed: true,
    speed: 0.5,
  },
  {
    title: "Two leaders",
    text: ["A leader that is cut off does not know that it has been replaced. What does it do with a write?"],
    tasks: [
      {
        say: "Select the leader, and cut it off.",
        isDone: (scene) => scene.nodes.some((node) => node.up && node.member && isCutOff(scene, node.id)),
      },
      {
        say: "Press “Write here” before it notices. Time goes slowly for a moment.",
        speed: 0.1,
        isDone: (scene) => scene.nodes.some((node) => node.last > node.commit && isCutOff(scene, node.id)),
      },
      {
        say: "Wait until the others have a leader of their own, and heal the links.",
        speed: 1,
        isDone: (scene) => scene.links.length === 0 && (leaderIn(scene)?.term ?? 0) > 1,
      },
      {
        say: "See the old leader's entry give way.",
        isDone: (scene) =>
          allHold(scene, scene.committed) && members(scene).every((node) => node.last === scene.committed),
      },
    ],
    end: "The old leader never had a majority, so nobody was told that the write had succeeded. The log of the new leader counts.",
    preset: { nodes: 5, seed: 1 },
    isLed: true,
    speed: 0.5,
  },
  {
    title: "Another way",
    text: [
      "Everything that has happened is still there. Drag the time line back, and do something else: a new branch begins.",
    ],
    tasks: [
      { say: "Crash any node.", isDone: isDown },
      { say: "Go back to before that.", isDone: (scene) => !isDown(scene) && scene.position < scene.length },
      { say: "Crash another node instead.", isDone: (scene) => isDown(scene) },
    ],
    end: "Below the picture are both branches now. “Compare” shows them side by side, and where they part.",
    preset: { nodes: 5, seed: 6 },
    isLed: true,
    speed: 1,
  },
  {
    title: "A snapshot",
    text: [
      "Logs would grow forever. A node can save its state instead, and throw away the entries that led to it.",
      "But what if somebody still needs them?",
    ],
    tasks: [
      { say: "Cut off a follower.", isDone: (scene) => scene.links.length > 0 },
      { say: "Write two things.", isDone: (scene, start) => scene.committed >= start.committed + 2 },
      { say: "Let the leader take a snapshot.", isDone: (scene) => (leaderIn(scene)?.first ?? 0) > 1 },
      {
        say: "Connect the follower again.",
        isDone: (scene) => scene.links.length === 0 && members(scene).every((node) => node.commit === scene.committed),
      },
    ],
    end: "The entries that it lacked were gone, so the leader sent the snapshot: the state itself.",
    preset: { nodes: 3, seed: 7 },
    isLed: true,
    speed: 0.5,
  },
  {
    title: "New members",
    text: [
      "Who belongs to the cluster is an entry in the log, too. Two nodes are to be replaced at once.",
      "The new ones learn the log first. Then for a while a majority of the old members and one of the new are needed.",
    ],
    tasks: [
      {
        say: "Under “Members”, take two followers out, put 4 and 5 in, and press “Change”.",
        isDone: (scene) => [4, 5].every((id) => scene.nodes.some((node) => node.id === id && node.member)),
      },
      {
        say: "See the old ones leave.",
        isDone: (scene) => {
          const leader = leaderIn(scene);
          return leader !== undefined && scene.voters.length === 3 && !scene.isJoint && scene.voters.includes(4);
        },
      },
    ],
    end: "First an entry with two learners, then one that asks for both majorities, then one with the new members alone. At no moment could two leaders be elected. That was the tour: now break something of your own.",
    preset: { nodes: 3, seed: 8 },
    isLed: true,
    speed: 0.5,
  },
];
