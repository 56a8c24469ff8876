/** The visible range of the timeline, and zooming by the wheel, two fingers or keys. */

import { useEffect, useRef, useState } from "preact/hooks";
import { isTyping } from "../keys.js";

/** The shortest range that the timeline can show, in ms. */
const MIN_VIEW = 500;
/** The zoom factor of one notch of the wheel. */
export const ZOOM_STEP = 1.25;

/** Tracks a pinch on the timeline: the distance of two fingers, and the point between them. */
export class Fingers {
  readonly #fingers = new Map<number, number>();

  /** Records a finger's position. Returns the zoom factor and its centre; null with another number of fingers. */
  move({ clientX, pointerId }: PointerEvent): { readonly by: number; readonly x: number } | null {
    const before = this.#apart;
    this.#fingers.set(pointerId, clientX);
    if (this.#fingers.size !== 2) return null;
    const [one = 0, other = 0] = this.#fingers.values();
    return { by: before === 0 ? 1 : Math.max(1, this.#apart) / Math.max(1, before), x: (one + other) / 2 };
  }

  lift({ pointerId }: PointerEvent): void {
    this.#fingers.delete(pointerId);
  }

  get #apart(): number {
    const [one = 0, other = 0] = this.#fingers.values();
    return this.#fingers.size === 2 ? Math.abs(one - other) : 0;
  }
}

/** Zooms the timeline in and out with the keyboard. */
export function useZoomKeys(zoomBy: (by: number, at: number) => void, at: number): void {
  const latest = useRef({ zoomBy, at });
  latest.current = { zoomBy, at };
  useEffect(() => {
    const listen = (event: KeyboardEvent) => {
      if (isTyping(event.target) || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key === "+") latest.current.zoomBy(ZOOM_STEP, latest.current.at);
      if (event.key === "-") latest.current.zoomBy(1 / ZOOM_STEP, latest.current.at);
    };
    window.addEventListener("keydown", listen);
    return () => window.removeEventListener("keydown", listen);
  }, []);
}

/** The part of a run that the timeline shows: all of it, until the user zooms in. */
export interface View {
  readonly from: number;
  readonly to: number;
  /** Zooms by a factor, around the point `at` of the timeline, from 0 to 1. */
  readonly zoomBy: (by: number, at: number) => void;
}

export function useView(tick: number, span: number): View {
  const [zoom, setZoom] = useState(1);
  const from = useRef(0);
  const width = span / zoom;
  // It follows the moment that is shown.
  const start = Math.min(Math.max(from.current, tick - width), tick);
  from.current = Math.min(Math.max(0, start), span - width);
  const zoomBy = (by: number, at: number) => {
    const next = Math.min(Math.max(1, zoom * by), Math.max(1, span / MIN_VIEW));
    from.current += at * (width - span / next);
    setZoom(next);
  };
  return { from: from.current, to: from.current + width, zoomBy };
}
