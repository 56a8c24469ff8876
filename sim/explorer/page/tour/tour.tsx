/** The tour: one scene after the other, each with something to do. */

import { useEffect, useRef, useState } from "preact/hooks";
import type { Scene } from "../../scene/scene.js";
import type { Player } from "../player.js";
import { LESSONS } from "./lessons.js";

interface Props {
  readonly player: Player;
  readonly scene: Scene;
  /** The index of the lesson, from 0 on. */
  readonly at: number;
  readonly onGo: (lesson: number | null) => void;
  /** Gets the text of the task that is due; null if there is none. */
  readonly onTask: (task: string | null) => void;
}

/** Sets up a lesson's cluster. */
export async function beginLesson(player: Player, at: number): Promise<void> {
  const lesson = LESSONS[at];
  if (lesson === undefined) throw new Error(`the tour has ${LESSONS.length} scenes, and none is number ${at + 1}`);
  await player.open(async (remote) => {
    await remote.begin(lesson.preset);
    return lesson.isLed ? remote.lead() : undefined;
  });
  player.setSpeed(lesson.speed);
  player.play(true);
}

/** How many of a lesson's tasks are done: from the first scene of its run on. */
function useProgress(player: Player, scene: Scene, at: number): number {
  const [done, setDone] = useState(0);
  const start = useRef(scene);
  useEffect(() => {
    const task = LESSONS[at]?.tasks[done];
    if (task === undefined || !task.isDone(scene, start.current)) return;
    start.current = scene;
    setDone(done + 1);
    const speed = LESSONS[at]?.tasks[done + 1]?.speed;
    if (speed !== undefined) player.setSpeed(speed);
  }, [player, scene, at, done]);
  return done;
}

export function Tour({ at, onGo, onTask, player, scene }: Props) {
  const done = useProgress(player, scene, at);
  const card = useRef<HTMLElement>(null);
  const lesson = LESSONS[at];
  const isDone = done === lesson?.tasks.length;
  useEffect(() => {
    // On a phone it may be out of sight: when a scene begins, and when it is done.
    card.current?.scrollIntoView({ block: isDone ? "nearest" : "start" });
  }, [isDone]);
  const task = lesson?.tasks[done]?.say ?? null;
  useEffect(() => {
    onTask(task);
    return () => onTask(null);
  }, [onTask, task]);
  if (lesson === undefined) return null;
  return (
    <section class={isDone ? "card tour done" : "card tour"} aria-label="Tour" ref={card}>
      <button type="button" class="close" aria-label="Leave the tour" onClick={() => onGo(null)}>
        ×
      </button>
      <p class="count">
        {at + 1} of {LESSONS.length}
      </p>
      <h2>{lesson.title}</h2>
      {lesson.text.map((paragraph) => (
        <p key={paragraph}>{paragraph}</p>
      ))}
      <ol class="tasks">
        {lesson.tasks.map(({ say }, i) => (
          <li
            key={say}
            class={i < done ? "done" : i === done ? "next" : ""}
            aria-current={i === done ? "step" : undefined}
          >
            {say}
            {i < done && <span class="for-readers"> Done.</span>}
          </li>
        ))}
      </ol>
      {isDone && (
        <p class="end" role="status">
          {lesson.end}
        </p>
      )}
      <div class="actions">
        {at > 0 && (
          <button type="button" class="do" onClick={() => onGo(at - 1)}>
            Back
          </button>
        )}
        {at + 1 < LESSONS.length && (
          <button type="button" class={isDone ? "primary" : "do"} onClick={() => onGo(at + 1)}>
            {isDone ? "Next" : "Skip"}
          </button>
        )}
        {at + 1 === LESSONS.length && isDone && (
          <button type="button" class="primary" onClick={() => onGo(null)}>
            Go on alone
          </button>
        )}
      </div>
    </section>
  );
}
