/** The list of events, one per line. Only the visible lines are drawn. */

import { useEffect, useRef, useState } from "preact/hooks";
import type { Told } from "../../api.js";
import type { Scene } from "../../scene/scene.js";
import type { Player } from "../player.js";

/** Height of a row, in px, as in panel.css: three lines of text. */
const LINE = 50;
/** Lines that are asked for at a time. */
const BLOCK = 128;
/** Lines drawn above and below those in sight. */
const BEYOND = 6;
/** Height of the list before it is known, in px. */
const FIRST_HEIGHT = 260;
/** How long the list stays where the user has scrolled it, in ms. */
const READING_TIME = 3000;

interface Props {
  readonly player: Player;
  readonly branch: number;
  readonly scene: Scene;
  /** The last position that the branch shown for comparison shares with this one. */
  readonly divergence: number | undefined;
}

/** A cache of the list's lines, which requests each block of them once. */
class Lines {
  readonly #blocks = new Map<number, readonly Told[]>();
  readonly #asked = new Map<number, number>();

  constructor(
    readonly player: Player,
    readonly branch: number,
    readonly onNew: () => void,
  ) {}

  /** A line if it is cached; otherwise it requests the line's block, and returns undefined. */
  at(line: number, all: number): Told | undefined {
    const block = Math.floor(line / BLOCK);
    const told = this.#blocks.get(block)?.[line % BLOCK];
    const there = Math.min(BLOCK, all - block * BLOCK);
    if (told === undefined && (this.#asked.get(block) ?? 0) < there) void this.#ask(block, there);
    return told;
  }

  async #ask(block: number, there: number): Promise<void> {
    this.#asked.set(block, there);
    try {
      this.#blocks.set(block, await this.player.remote.news(this.branch, block * BLOCK, BLOCK));
    } catch {
      // Another run was opened meanwhile, and shows its own.
      return;
    }
    this.onNew();
  }
}

/** The list's scroll position: the last event stays in the middle, unless the user scrolls elsewhere. */
function useScrolling(here: number, all: number) {
  const frame = useRef<HTMLDivElement>(null);
  const [height, setHeight] = useState(FIRST_HEIGHT);
  const [read, setRead] = useState(0);
  const readUntil = useRef(0);
  useEffect(() => {
    if (frame.current === null) return undefined;
    const observer = new ResizeObserver(([box]) => setHeight(box?.contentRect.height ?? FIRST_HEIGHT));
    observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  const middle = Math.round(Math.max(0, Math.min(all * LINE - height, here * LINE - height / 2)));
  const isRead = performance.now() < readUntil.current;
  useEffect(() => {
    if (frame.current !== null && !isRead) frame.current.scrollTop = middle;
  }, [middle, isRead]);
  const onScroll = (event: Event) => {
    // Else it was scrolled from here, or by the browser as the list changed its size.
    if (performance.now() >= readUntil.current) return;
    onRead();
    setRead((event.currentTarget as HTMLElement).scrollTop);
  };
  /** Keeps the list in place for a while, when the user touches it or moves through it by keys. */
  const onRead = () => {
    readUntil.current = Math.max(readUntil.current, performance.now() + READING_TIME);
  };
  const onPointerEnter = () => {
    setRead(frame.current?.scrollTop ?? 0);
    readUntil.current = Number.POSITIVE_INFINITY;
  };
  const onPointerLeave = () => {
    readUntil.current = 0;
  };
  return {
    height,
    top: isRead ? read : middle,
    list: { ref: frame, onScroll, onTouchMove: onRead, onFocusIn: onRead, onPointerEnter, onPointerLeave },
  };
}

export function Steps({ branch, divergence, player, scene }: Props) {
  const [here, all] = scene.news;
  const { height, list, top } = useScrolling(here, all);
  const [, redraw] = useState(0);
  const lines = useRef<Lines | null>(null);
  if (lines.current?.branch !== branch) {
    lines.current = new Lines(player, branch, () => redraw((count) => count + 1));
  }
  const first = Math.max(0, Math.floor(top / LINE) - BEYOND);
  const last = Math.min(all, Math.ceil((top + height) / LINE) + BEYOND);
  const shown = Array.from({ length: Math.max(0, last - first) }, (_, i) => first + i);
  return (
    <section class="steps" aria-label="What happened">
      <h2>
        What happened
        {!scene.steered && (
          <small title="Of all that happened up to here, as metalraft sim prints it">
            digest <code>{scene.digest}</code>
          </small>
        )}
      </h2>
      <div class="scroll" {...list}>
        <ol style={`height: ${all * LINE}px`}>
          {shown.map((line) => (
            <Line
              // Lines that leave sight are used again for those that come.
              key={line % shown.length}
              line={line}
              here={here}
              told={lines.current?.at(line, all)}
              scene={scene}
              player={player}
              divergence={divergence}
            />
          ))}
        </ol>
      </div>
    </section>
  );
}

interface LineProps {
  readonly line: number;
  readonly here: number;
  readonly told: Told | undefined;
  readonly scene: Scene;
  readonly player: Player;
  readonly divergence: number | undefined;
}

function Line({ here, line, divergence, player, scene, told }: LineProps) {
  const state = line + 1 === here ? "now" : line >= here ? "later" : "";
  if (told === undefined) return <li style={`top: ${line * LINE}px`} />;
  const isOwn = divergence !== undefined && told.position > divergence;
  return (
    <li style={`top: ${line * LINE}px`} class={`${state} ${isOwn ? "own" : ""}`}>
      <button
        type="button"
        // There may be thousands: the arrow keys go from one to the next.
        tabIndex={-1}
        onClick={() => player.seekPosition(told.position)}
        title={told.text}
      >
        <span class="number">{scene.steered ? (told.tick / 1000).toFixed(2) : told.position}</span>{" "}
        <span>{told.text}</span>
      </button>
    </li>
  );
}
