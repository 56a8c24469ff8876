/** The type of a lesson of the tour. */

import type { Preset } from "../../scenario/preset.js";
import type { NodeView, Scene } from "../../scene/scene.js";

/** A task of a lesson, and the check that it is done. */
export interface Task {
  readonly say: string;
  /** @param start the scene when the task began */
  readonly isDone: (scene: Scene, start: Scene) => boolean;
  /** How fast time goes from now on, if that helps. */
  readonly speed?: number;
}

export interface Lesson {
  readonly title: string;
  /** The lesson's introduction, in paragraphs. */
  readonly text: readonly string[];
  readonly tasks: readonly Task[];
  /** The lesson's conclusion. */
  readonly end: string;
  readonly preset: Preset;
  /** Whether the lesson begins only once a node leads. */
  readonly isLed: boolean;
  readonly speed: number;
}

/** The leader of the latest term. */
export function leaderIn(scene: Scene): NodeView | undefined {
  const leaders = scene.nodes.filter((node) => node.up && node.role === "leader");
  return leaders.sort((a, b) => b.term - a.term)[0];
}

export function members(scene: Scene): readonly NodeView[] {
  return scene.nodes.filter((node) => node.member);
}

/** Whether the links between a node and all other members are cut. */
export function isCutOff(scene: Scene, id: number): boolean {
  const others = members(scene).filter((node) => node.id !== id);
  return others.every((other) =>
    scene.links.some(({ from, state, to }) => state === "cut" && from === id && to === other.id),
  );
}
