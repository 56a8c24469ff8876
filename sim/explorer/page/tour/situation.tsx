/** The tour's card for a situation of the guide to Raft. Time stops at the end of each step, until the reader goes on. */

import { useEffect, useRef } from "preact/hooks";
import type { Scene } from "../../scene/scene.js";
import type { Outline } from "../../situations/director.js";
import type { Player } from "../player.js";

interface Props {
  readonly player: Player;
  readonly scene: Scene;
  readonly outline: Outline;
}

export function SituationCard({ outline: { steps, title }, player, scene: { position } }: Props) {
  const previous = useRef(position);
  useEffect(() => {
    const passed = steps.find(({ end }) => previous.current < end && end <= position);
    previous.current = position;
    if (passed !== undefined && player.state.isPlaying) player.seekPosition(passed.end);
  }, [player, position, steps]);
  const at = Math.min(steps.filter(({ end }) => end < position).length, steps.length - 1);
  const step = steps[at];
  if (step === undefined) return null;
  const start = steps[at - 1]?.end ?? 0;
  const isDone = position >= step.end;
  const next = isDone ? steps[at + 1] : step;
  const replay = async () => {
    await player.enter({ branch: 0, tick: 0, position: start });
    player.play(true);
  };
  return (
    <section class="card tour situation" aria-label="Situation">
      <p class="count">
        {at + 1} of {steps.length}
      </p>
      <h2>{title}</h2>
      <p role="status">{isDone ? step.caption : `About to happen: ${step.caption}`}</p>
      {isDone && step.explanation !== undefined && <p class="end">{step.explanation}</p>}
      <div class="actions">
        <button type="button" class="do" disabled={at === 0} onClick={() => player.seekPosition(start)}>
          Back
        </button>
        <button type="button" class="do" onClick={() => void replay()}>
          Watch this step
        </button>
        {next !== undefined && (
          <button type="button" class="primary" onClick={() => player.seekPosition(next.end)}>
            Next
          </button>
        )}
      </div>
    </section>
  );
}
