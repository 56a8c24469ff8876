/** Messages in flight. Each kind has a shape, so that colour is not the only difference. */

import type { MessageView } from "../../scene/scene.js";
import type { MessageName } from "../../text/message-fields.js";
import { between, type Point } from "../geometry.js";

/** How far along its link a message is drawn while it is undelivered, and when its link loses it. */
const NEARLY = 0.96;
const HALFWAY = 0.5;

interface Shape {
  readonly path: string;
  readonly tone: "entries" | "answer" | "vote" | "refusal" | "quiet" | "snapshot";
  readonly label: string;
}

const SQUARE = "M-8-6h16v12h-16z";
const SMALL = "M-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0";
const TICK = "M-7 0l5 5l9-10";
const CROSS = "M-5-5l10 10M5-5l-10 10";
const ASK = "M-5-3a5 5 0 1 1 7 4.500q-2 1-2 3.500M0 9v.5";
const SLAB = "M-11-8h22v16h-22zM-11-2h22";
const ARROW = "M-8 0h14M1-6l6 6l-6 6";

export const SHAPES: Readonly<Record<MessageName, Shape>> = {
  entries: { path: SQUARE, tone: "entries", label: "entries for the log" },
  heartbeat: { path: SMALL, tone: "quiet", label: "heartbeat" },
  acknowledgement: { path: TICK, tone: "answer", label: "acknowledgement: the log matches up to here, on disk" },
  mismatch: { path: CROSS, tone: "refusal", label: "the log does not match" },
  "pre-vote request": { path: ASK, tone: "quiet", label: "would you vote for me?" },
  "pre-vote": { path: TICK, tone: "quiet", label: "yes, I would" },
  "vote request": { path: ASK, tone: "vote", label: "vote for me" },
  vote: { path: TICK, tone: "vote", label: "vote" },
  refusal: { path: CROSS, tone: "refusal", label: "no vote" },
  snapshot: { path: SLAB, tone: "snapshot", label: "piece of a snapshot" },
  "snapshot reply": { path: TICK, tone: "snapshot", label: "piece of a snapshot taken" },
  handover: { path: ARROW, tone: "vote", label: "take over: campaign at once" },
  "read request": { path: ASK, tone: "answer", label: "a read, passed to the leader" },
  "read reply": { path: TICK, tone: "answer", label: "how far a read must see" },
};

function partOf({ arrives, delivery, leaves }: MessageView, tick: number): number {
  if (delivery === "waits for the disk") return 0;
  if (delivery === "held up") return HALFWAY;
  const part = Math.max(0, (tick - leaves) / Math.max(1, arrives - leaves));
  return Math.min(part, delivery === "lost" ? HALFWAY : NEARLY);
}

interface Props {
  readonly messages: readonly MessageView[];
  readonly positions: ReadonlyMap<number, Point>;
  readonly tick: number;
  readonly selected: number;
  readonly onSelect: (serial: number) => void;
}

export function Messages({ messages, onSelect, positions, selected, tick }: Props) {
  return (
    <g class="messages">
      {messages.map((message, position) => {
        const from = positions.get(message.from);
        const to = positions.get(message.to);
        if (from === undefined || to === undefined) return null;
        const { x, y } = between(from, to, partOf(message, tick));
        const { label, path, tone } = SHAPES[message.name];
        const state = `${message.delivery === "under way" ? "" : message.delivery.replaceAll(" ", "-")}`;
        return (
          // biome-ignore lint/a11y/noStaticElementInteractions: they move too fast to be reached by keys
          <g
            // Elements are used again for other messages: a drag through a long run makes none.
            key={position}
            class={`message ${tone} ${state} ${message.serial === selected ? "selected" : ""}`}
            transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
            onClick={() => onSelect(message.serial)}
          >
            <title>{`${label}: node ${message.from} to node ${message.to}, term ${message.term}`}</title>
            <circle class="reach" r="15" />
            <path d={path} style={`--term: var(--term-${message.term % 8})`} />
          </g>
        );
      })}
    </g>
  );
}
