/** The picture of the cluster: nodes, links, and the messages between them. */

import { useEffect, useRef, useState } from "preact/hooks";
import type { Scene } from "../../scene/scene.js";
import { frameFor, HEIGHT, type NodePosition, positionsOf } from "../geometry.js";
import { nodeIn, type Selection } from "../player.js";
import { Links } from "./links.js";
import { Messages } from "./messages.js";
import { Node } from "./node.js";

/** As much of a scene as the picture shows. */
export type Picture = Pick<Scene, "nodes" | "messages" | "links" | "tick">;

const NOWHERE: NodePosition = { x: 0, y: 0, isUp: false, aside: 1 };

interface Props {
  readonly picture: Picture;
  readonly selection: Selection;
  /** The nodes whose state differs in the branch that is shown for comparison. */
  readonly differing: readonly number[];
  readonly onSelect: (selection: Selection) => void;
  /** Cuts or heals a link. Omitted for a running cluster, whose links the page cannot change. */
  readonly onToggleLink?: (from: number, to: number, isCut: boolean) => void;
}

export function Cluster({ differing, onSelect, onToggleLink, picture, selection }: Props) {
  const frame = useRef<HTMLElement>(null);
  const [{ text, width }, setFrame] = useState(frameFor({ width: 840, height: HEIGHT }));
  useEffect(() => {
    if (frame.current === null) return undefined;
    const observer = new ResizeObserver(([entry]) => {
      if (entry !== undefined && entry.contentRect.height > 0) setFrame(frameFor(entry.contentRect));
    });
    observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  const positions = positionsOf(picture.nodes, width);
  const selectedNode = nodeIn(selection);
  const selectedMessage = selection !== null && "message" in selection ? selection.message : 0;
  return (
    <section class="cluster" ref={frame} aria-label="Picture of the cluster">
      {/* biome-ignore lint/a11y/noSvgWithoutTitle: the section has a name, and a title would follow the pointer */}
      <svg viewBox={`0 0 ${width} ${HEIGHT}`} style={`--text: ${text.toFixed(3)}`}>
        <Links links={picture.links} nodes={picture.nodes} positions={positions} onToggle={onToggleLink} />
        <Messages
          messages={picture.messages}
          positions={positions}
          tick={picture.tick}
          selected={selectedMessage}
          onSelect={(serial) => onSelect(serial === selectedMessage ? null : { message: serial })}
        />
        {picture.nodes.map((node) => (
          <Node
            key={node.id}
            node={node}
            position={positions.get(node.id) ?? NOWHERE}
            isSelected={node.id === selectedNode}
            differs={differing.includes(node.id)}
            onSelect={(id) => onSelect(id === selectedNode ? null : { node: id })}
          />
        ))}
      </svg>
    </section>
  );
}
