/** The links between nodes: faint if they work, broken if they are cut. */

import type { LinkView, NodeView } from "../../scene/scene.js";
import { between, type Point } from "../geometry.js";

interface Props {
  readonly nodes: readonly NodeView[];
  readonly links: readonly LinkView[];
  readonly positions: ReadonlyMap<number, Point>;
  readonly onToggle: ((from: number, to: number, isCut: boolean) => void) | undefined;
}

interface Pair {
  readonly from: NodeView;
  readonly to: NodeView;
  readonly states: readonly LinkView[];
}

function pairsOf(nodes: readonly NodeView[], links: readonly LinkView[]): Pair[] {
  const shown = nodes.filter(({ member }) => member);
  return shown.flatMap((from, i) =>
    shown.slice(i + 1).map((to) => ({
      from,
      to,
      states: links.filter(
        (link) => (link.from === from.id && link.to === to.id) || (link.from === to.id && link.to === from.id),
      ),
    })),
  );
}

export function Links({ links, nodes, onToggle, positions }: Props) {
  return (
    <g class="links">
      {pairsOf(nodes, links).map(({ from, states, to }) => {
        const a = positions.get(from.id);
        const b = positions.get(to.id);
        if (a === undefined || b === undefined) return null;
        const isCut = states.length > 0;
        const line = { x1: a.x, y1: a.y, x2: b.x, y2: b.y };
        return (
          // biome-ignore lint/a11y/noStaticElementInteractions: a node's panel cuts and heals its links by keys
          <g
            key={`${from.id}-${to.id}`}
            class={onToggle === undefined ? "link fixed" : "link"}
            onClick={() => onToggle?.(from.id, to.id, isCut)}
          >
            {onToggle !== undefined && (
              <title>{`${isCut ? "Heal" : "Cut"} the link between node ${from.id} and node ${to.id}`}</title>
            )}
            <line class="reach" {...line} />
            <line class={states.length === 2 ? "wire cut" : "wire"} {...line} />
            {states.map((link) => (
              <Break key={`${link.from}`} link={link} positions={positions} isBoth={states.length === 2} />
            ))}
          </g>
        );
      })}
    </g>
  );
}

/** Where a link breaks off: in the middle, or before the node that does not hear. */
function Break({ isBoth, link, positions }: { link: LinkView; positions: Props["positions"]; isBoth: boolean }) {
  const from = positions.get(link.from);
  const to = positions.get(link.to);
  if (from === undefined || to === undefined || (isBoth && link.from > link.to)) return null;
  const { x, y } = between(from, to, isBoth ? 0.5 : 0.78, isBoth ? 0 : 9);
  return (
    <path
      class={`break ${link.state}`}
      d="M-6-6l12 12M6-6l-12 12"
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
    />
  );
}
