/** Draws the timeline: a lane for each node, and marks for events, at any scale. */

import { Lane, Mark, type Overview } from "../../scene/overview.js";

/** The timeline's data for a run, from its beginning up to the last position that was requested. */
export class Track {
  readonly lanes: number[][] = [];
  readonly marks: number[] = [];
  position = -1;

  add({ lanes, marks, position }: Overview): void {
    for (let i = 0; i < lanes.length; i += 4) {
      const id = lanes[i + 2] as number;
      this.lanes[id] ??= [];
      this.lanes[id].push(lanes[i] as number, lanes[i + 3] as number);
    }
    for (const number of marks) this.marks.push(number);
    this.position = position;
  }
}

export interface Frame {
  readonly width: number;
  readonly height: number;
  /** The ticks at both ends. */
  readonly from: number;
  readonly to: number;
  /** The unit of the scale. */
  readonly unit: { readonly ticks: number; readonly name: string };
  readonly colours: Colours;
}

export interface Colours {
  readonly ink: string;
  readonly muted: string;
  readonly faint: string;
  readonly leads: string;
  readonly campaigns: string;
  readonly down: string;
  readonly bad: string;
  readonly good: string;
}

/** Height of a row of marks and of all three, which stand above the lanes, and of the scale below them. */
const MARK = 7;
const MARKS = 3 * MARK + 2;
const SCALE = 14;
/** The maximum height of a lane's bar, which it reaches when there are few lanes. */
const MAX_TALL = 16;
/** The least distance from one number of the scale to the next, in px. */
const MIN_APART = 70;

const LANE_COLOURS: Readonly<Record<number, keyof Colours | undefined>> = {
  [Lane.LEADS]: "leads",
  [Lane.CAMPAIGNS]: "campaigns",
  [Lane.DOWN]: "down",
  [Lane.FOLLOWS]: "faint",
};

/**
 * Marks that stand above the lanes, a row for each sort: elections, faults, commits. Marks of the same kind and pixel
 * are merged.
 */
const SHOWN: Readonly<Record<number, { readonly colour: keyof Colours; readonly row: number }>> = {
  [Mark.ELECTION]: { colour: "leads", row: 0 },
  [Mark.MEMBERS]: { colour: "campaigns", row: 0 },
  [Mark.CRASH]: { colour: "bad", row: 1 },
  [Mark.CUT]: { colour: "bad", row: 1 },
  [Mark.LOST_DISK]: { colour: "bad", row: 1 },
  [Mark.COMMIT]: { colour: "good", row: 2 },
};

/** The nodes that the timeline shows: those that ever belonged to the cluster. */
export function lanesOf({ lanes }: Track): number[] {
  return lanes.flatMap((lane, id) => (lane.some((_, i) => i % 2 === 1 && lane[i] !== Lane.OUTSIDE) ? [id] : []));
}

export function drawTimeline(context: CanvasRenderingContext2D, track: Track, end: number, frame: Frame): void {
  const { from, height, to, width } = frame;
  context.clearRect(0, 0, width, height);
  const scale = width / Math.max(1, to - from);
  const x = (tick: number) => (tick - from) * scale;
  const ids = lanesOf(track);
  const lane = (height - MARKS - SCALE) / Math.max(1, ids.length);
  const tall = Math.min(MAX_TALL, Math.max(1, lane - 3));
  for (const [i, id] of ids.entries()) {
    drawLane(context, track.lanes[id] ?? [], {
      ...frame,
      x,
      end,
      top: MARKS + i * lane + (lane - tall) / 2,
      height: tall,
    });
  }
  drawMarks(context, track, x, frame);
  drawScale(context, x, frame);
}

/** Draws the timeline's scale, in steps of 1, 2 or 5 times a power of ten. */
function drawScale(context: CanvasRenderingContext2D, x: (tick: number) => number, frame: Frame): void {
  const { colours, from, height, to, unit, width } = frame;
  const min = (((to - from) / unit.ticks) * MIN_APART) / width;
  const power = 10 ** Math.floor(Math.log10(min));
  const step = ([1, 2, 5].find((one) => one * power >= min) ?? 10) * power;
  context.fillStyle = colours.muted;
  context.font = "10px system-ui, sans-serif";
  for (let i = Math.ceil(from / unit.ticks / step); i * step * unit.ticks <= to; i++) {
    const text = `${Number((i * step).toPrecision(12)).toLocaleString("en")}${unit.name}`;
    const half = context.measureText(text).width / 2;
    context.fillText(text, Math.min(Math.max(0, x(i * step * unit.ticks) - half), width - 2 * half), height - 2);
  }
}

interface LaneFrame extends Frame {
  readonly x: (tick: number) => number;
  readonly end: number;
  readonly top: number;
}

function drawLane(context: CanvasRenderingContext2D, lanes: readonly number[], frame: LaneFrame): void {
  const { colours, end, height, top, width, x } = frame;
  for (let i = 0; i < lanes.length; i += 2) {
    const colour = LANE_COLOURS[lanes[i + 1] as number];
    const left = Math.max(0, x(lanes[i] as number));
    const right = Math.min(width, x(lanes[i + 2] ?? end));
    if (colour === undefined || right < 0 || left > width) continue;
    context.fillStyle = colours[colour];
    const wide = Math.max(0.75, right - left);
    for (const [from, tall] of barsOf(lanes[i + 1] as number, height)) context.fillRect(left, top + from, wide, tall);
  }
}

/**
 * A leader is a full bar, a candidate an outlined one, and a node that is down a thin one, so no colour is needed to
 * tell them apart. Returns where the bars of a lane begin, and how tall they are.
 */
function barsOf(lane: number, height: number): readonly (readonly [from: number, tall: number])[] {
  const edge = Math.max(1, height * 0.28);
  const tall = lane === Lane.DOWN ? 1.5 : height * 0.45;
  if (lane === Lane.LEADS) return [[0, height]];
  return lane === Lane.CAMPAIGNS
    ? [
        [0, edge],
        [height - edge, edge],
      ]
    : [[(height - tall) / 2, tall]];
}

function drawMarks(
  context: CanvasRenderingContext2D,
  { marks }: Track,
  x: (tick: number) => number,
  { colours, width }: Frame,
): void {
  const last = new Map<number, number>();
  for (let i = 0; i < marks.length; i += 4) {
    const kind = marks[i + 3] as number;
    const column = Math.round(x(marks[i] as number));
    if (column < 0 || column > width || last.get(kind) === column) continue;
    last.set(kind, column);
    const shown = SHOWN[kind];
    if (kind === Mark.VIOLATION) {
      context.fillStyle = colours.bad;
      context.fillRect(column - 1.5, 0, 3, MARKS - 2);
    } else if (shown !== undefined) {
      context.fillStyle = colours[shown.colour];
      context.fillRect(column - 0.75, shown.row * MARK, 1.5, MARK - 2);
    }
  }
}
