/** The timeline: it shows the current position, and moves to any other on a touch. */

import { useEffect, useRef, useState } from "preact/hooks";
import { type Scene, STEP_TICKS } from "../../scene/scene.js";
import type { Player } from "../player.js";
import { type Colours, drawTimeline, lanesOf, Track } from "./timeline-drawing.js";
import { Fingers, useView, useZoomKeys, ZOOM_STEP } from "./timeline-view.js";

/** The shortest span of a run that the timeline shows, in ms. */
const MIN_SPAN = 10_000;
/** The interval at which the timeline fetches new data, in ms. */
const REFRESH = 250;

function coloursOf(element: Element): Colours {
  const style = getComputedStyle(element);
  const colour = (name: string) => style.getPropertyValue(name).trim();
  return {
    ink: colour("--ink"),
    muted: colour("--muted"),
    faint: colour("--line"),
    leads: colour("--leads"),
    campaigns: colour("--campaigns"),
    down: colour("--muted"),
    bad: colour("--bad"),
    good: colour("--good"),
  };
}

/** The timeline's data, as it grows. */
function useTrack(player: Player, branch: number, length: number): Track {
  const [track, setTrack] = useState(new Track());
  const known = useRef({ branch: -1, track });
  const asked = useRef(0);
  useEffect(() => {
    if (known.current.branch !== branch) {
      known.current = { branch, track: new Track() };
      asked.current = 0;
    }
    const mine = known.current;
    const wait = Math.max(0, asked.current + REFRESH - performance.now());
    const timer = setTimeout(async () => {
      asked.current = performance.now();
      const overview = await player.remote.overview(branch, mine.track.position).catch(() => null);
      // Another run was opened meanwhile.
      if (overview === null) return;
      if (overview.position > mine.track.position || mine.track.position < 0) mine.track.add(overview);
      if (known.current === mine) setTrack(Object.assign(new Track(), mine.track));
    }, wait);
    return () => clearTimeout(timer);
  }, [player, branch, length]);
  return track;
}

interface Props {
  readonly player: Player;
  readonly branch: number;
  readonly scene: Scene;
  /** The tick at which the branch shown for comparison diverges from this one. */
  readonly divergence: number | undefined;
}

export function Timeline({ branch, divergence, player, scene }: Props) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const track = useTrack(player, branch, scene.length);
  const { from, to, zoomBy } = useView(scene.tick, Math.max(MIN_SPAN, scene.endTick, scene.tick));
  const [size, setSize] = useState({ width: 0, height: 0 });
  useEffect(() => {
    const element = canvas.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => setSize({ width: element.clientWidth, height: element.clientHeight }));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  useEffect(() => {
    const element = canvas.current;
    const context = element?.getContext("2d") ?? null;
    if (element === null || context === null || size.width === 0) return;
    const { height, width } = size;
    const ratio = window.devicePixelRatio;
    element.width = width * ratio;
    element.height = height * ratio;
    context.scale(ratio, ratio);
    const unit = scene.steered ? { ticks: 1000, name: " s" } : { ticks: STEP_TICKS, name: "" };
    drawTimeline(context, track, scene.endTick, { width, height, from, to, unit, colours: coloursOf(element) });
  }, [track, size, from, to, scene.endTick, scene.steered]);
  useZoomKeys(zoomBy, (scene.tick - from) / (to - from));
  const fingers = useRef(new Fingers());
  const bounds = useRef<DOMRect | null>(null);
  const partAt = (event: MouseEvent, x = event.clientX) => {
    // Measured once for a drag: each time would lay out the page anew.
    if (event.type !== "pointermove" || bounds.current === null) {
      bounds.current = (event.currentTarget as HTMLElement).getBoundingClientRect();
    }
    const { left, width } = bounds.current;
    return Math.min(1, Math.max(0, (x - left) / width));
  };
  const left = (tick: number) => `left: ${(((tick - from) / (to - from)) * 100).toFixed(3)}%`;
  const seek = (event: PointerEvent) => player.seek(Math.min(scene.endTick, from + partAt(event) * (to - from)));
  return (
    <>
      <ol class="lanes" aria-hidden="true">
        {lanesOf(track).map((id) => (
          <li key={id}>{id}</li>
        ))}
      </ol>
      <div
        class="timeline"
        role="slider"
        tabIndex={0}
        aria-label="Moment of the run"
        aria-valuemin={0}
        aria-valuemax={scene.length}
        aria-valuenow={scene.position}
        aria-valuetext={`step ${scene.position} of ${scene.length}`}
        onPointerDown={(event) => {
          (event.currentTarget as HTMLElement).setPointerCapture(event.pointerId);
          if (fingers.current.move(event) === null) seek(event);
        }}
        onPointerMove={(event) => {
          if (event.buttons === 0) return;
          const pinch = fingers.current.move(event);
          if (pinch === null) seek(event);
          else zoomBy(pinch.by, partAt(event, pinch.x));
        }}
        onLostPointerCapture={(event) => fingers.current.lift(event)}
        onWheel={(event) => {
          event.preventDefault();
          zoomBy(event.deltaY < 0 ? ZOOM_STEP : 1 / ZOOM_STEP, partAt(event));
        }}
      >
        <canvas ref={canvas} />
        {divergence !== undefined && divergence >= from && divergence <= to && (
          <span class="parted" style={left(divergence)} />
        )}
        <span class="now" style={left(scene.tick)} />
      </div>
    </>
  );
}
