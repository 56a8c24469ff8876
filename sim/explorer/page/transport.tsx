/** The playback controls: play, pause and single steps. */

import type { Scene } from "../scene/scene.js";
import { type Player, SPEEDS } from "./player.js";

interface Props {
  readonly player: Player;
  readonly scene: Scene;
  readonly isPlaying: boolean;
  readonly speed: number;
}

const PLAY = "M4 2l12 8l-12 8z";
const PAUSE = "M4 2h4v16h-4zM12 2h4v16h-4z";
const BACK = "M14 3l-8 7l8 7zM3 3h2v14h-2z";
const AHEAD = "M6 3l8 7l-8 7zM15 3h2v14h-2z";

function Icon({ path }: { path: string }) {
  return (
    <svg viewBox="0 0 20 20" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

function clock(tick: number): string {
  return `${(tick / 1000).toFixed(1)} s`;
}

export function Transport({ isPlaying, player, scene, speed }: Props) {
  return (
    <div class="transport" role="toolbar" aria-label="Time">
      <button type="button" onClick={() => void player.step(-1)} title="One step back (←)" aria-label="One step back">
        <Icon path={BACK} />
      </button>
      <button
        type="button"
        class="play"
        onClick={() => player.play()}
        title={isPlaying ? "Pause (space)" : "Play (space)"}
        aria-label={isPlaying ? "Pause" : "Play"}
      >
        <Icon path={isPlaying ? PAUSE : PLAY} />
      </button>
      <button type="button" onClick={() => void player.step(1)} title="One step ahead (→)" aria-label="One step ahead">
        <Icon path={AHEAD} />
      </button>
      <label class="speed">
        <span class="for-readers">Speed</span>
        <select value={speed} onChange={(event) => player.setSpeed(Number(event.currentTarget.value))}>
          {SPEEDS.map((one) => (
            <option key={one} value={one}>
              {one}×
            </option>
          ))}
        </select>
      </label>
      <output class="where">
        <b>{scene.steered ? clock(scene.tick) : `step ${scene.position.toLocaleString("en")}`}</b>
        <span>
          {scene.steered && `step ${scene.position.toLocaleString("en")} `}of {scene.length.toLocaleString("en")}
        </span>
      </output>
    </div>
  );
}
