/** A node in the picture: its id, its role, and the time left of its election timeout. */

import type { NodeView } from "../../scene/scene.js";
import { type NodePosition, RADIUS } from "../geometry.js";

const RING = RADIUS + 7;
const AROUND = 2 * Math.PI * RING;
/** The radius of the halo around a selected node. */
const HALO = RING + 6;
/** Radius of a node that has no part in the cluster. */
const SPARE = 26;
/** The distance from one line of text to the next. */
const LINE = 20;

/** A node's role in a word or two. */
export function wordFor(node: NodeView): string {
  if (node.lost) return "lost";
  if (!node.up) return "down";
  if (node.failure !== null) return "stopped";
  if (node.paused) return "paused";
  if (!node.member) return node.last > 0 ? "removed" : "spare";
  if (node.role === "pre-candidate") return "pre-candidate";
  if (node.role === "follower" && node.learner) return "learner";
  return node.role;
}

/** The CSS class for a node's state. */
function looksOf(node: NodeView): string {
  if (node.lost || !node.up || node.failure !== null) return "down";
  if (!node.member) return "spare";
  return `${node.role === "pre-candidate" ? "candidate" : node.role}${node.paused ? " paused" : ""}`;
}

interface Props {
  readonly node: NodeView;
  readonly position: NodePosition;
  readonly isSelected: boolean;
  readonly differs: boolean;
  readonly onSelect: (id: number) => void;
}

export function Node({ differs, isSelected, node, onSelect, position }: Props) {
  const { id, term, timer } = node;
  const word = wordFor(node);
  const isSmall = !node.member && node.up;
  const part = timer === null ? 0 : Math.min(1, timer.left / timer.of);
  const shows = node.up && node.failure === null && node.member;
  const leads = shows && node.role === "leader";
  return (
    // biome-ignore lint/a11y/useSemanticElements: a button has no place in a drawing
    <g
      class={`node ${looksOf(node)} ${isSelected ? "selected" : ""}`}
      style={`--term: var(--term-${term % 8}); transform: translate(${position.x}px, ${position.y}px)`}
      role="button"
      tabIndex={0}
      aria-pressed={isSelected}
      aria-label={`Node ${id}: ${word}, term ${term}, ${node.commit} committed`}
      onClick={() => onSelect(id)}
      onKeyDown={(event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        event.stopPropagation();
        onSelect(id);
      }}
    >
      <circle class="halo" r={isSmall ? SPARE + 6 : HALO} />
      <circle class="body" r={isSmall ? SPARE : RADIUS} />
      {shows && timer !== null && (
        <circle
          class={`timer ${timer.kind}`}
          r={RING}
          transform="rotate(-90)"
          stroke-dasharray={`${(AROUND * part).toFixed(1)} ${AROUND.toFixed(1)}`}
        />
      )}
      {node.member && (node.up || node.lost) && (
        <Disk isBusy={node.writes > 0} isLost={node.lost} position={position} />
      )}
      <text class="id" y={leads ? 7 : 0} dy="0.35em">
        {id}
      </text>
      {leads && <path class="crown" d={CROWN} transform="translate(0 -20) scale(0.6)" />}
      {differs && (
        <text class="differs" x={-position.aside * (RING + 8)} y={position.isUp ? -RADIUS + 6 : RADIUS + 10}>
          ≠
        </text>
      )}
      <Name
        word={word}
        term={node.member && (node.up || term > 0) ? term : null}
        isUp={position.isUp}
        from={isSmall ? SPARE : HALO}
      />
    </g>
  );
}

interface NameProps {
  readonly word: string;
  /** The node's term; null for a node that takes no part in the cluster. */
  readonly term: number | null;
  readonly isUp: boolean;
  /** The distance of the label from the middle of the node. */
  readonly from: number;
}

/** A node's role, and its term below: on the side where no messages pass. */
function Name({ from, isUp, term, word }: NameProps) {
  const first = isUp ? -LINE - 4 : LINE - 3;
  return (
    <g style={`transform: translateY(${isUp ? -from - 3 : from + 3}px) scale(var(--text))`}>
      <text class="word" y={term === null ? LINE - 3 : first}>
        {word}
      </text>
      {term !== null && (
        <text class="term" y={first + LINE - 2}>
          term {term}
        </text>
      )}
    </g>
  );
}

interface DiskProps {
  readonly isBusy: boolean;
  readonly isLost: boolean;
  readonly position: NodePosition;
}

/** A node's disk: filled while it is being written to, and crossed out when it is lost. */
function Disk({ isBusy, isLost, position: { aside, isUp } }: DiskProps) {
  const away = (RING + 1) * Math.SQRT1_2;
  return (
    <g
      class={isLost ? "disk lost" : isBusy ? "disk busy" : "disk"}
      transform={`translate(${(aside * away).toFixed(1)} ${(isUp ? -away : away).toFixed(1)})`}
    >
      <path d={CYLINDER} />
      {isLost && <path class="cross" d="M-10-10l20 20M10-10l-20 20" />}
    </g>
  );
}

const CYLINDER = "M-7-5a7 3 0 0 1 14 0v10a7 3 0 0 1-14 0zM-7-5a7 3 0 0 0 14 0";
const CROWN = "M-13 7l-3-14l9 6l7-10l7 10l9-6l-3 14z";
