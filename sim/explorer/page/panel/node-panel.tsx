/** A node's panel: its state, and the actions on it. */

import type { ComponentChildren } from "preact";
import type { Action } from "../../actions.js";
import type { NodeView, Scene } from "../../scene/scene.js";
import { wordFor } from "../cluster/node.js";
import { useInSight } from "./in-sight.js";
import { type Asking, WhyButton } from "./why-button.js";

interface Props extends Asking {
  readonly node: NodeView;
  readonly scene: Scene;
  readonly onAct: (action: Action) => void;
}

interface DoProps extends Pick<Props, "onAct"> {
  readonly action: Action;
  readonly hint?: string;
  readonly children: ComponentChildren;
}

function Do({ action, children, hint, onAct }: DoProps) {
  return (
    <button type="button" class="do" title={hint} onClick={() => onAct(action)}>
      {children}
    </button>
  );
}

/** A named group of related buttons. */
function Group({ children, name }: { readonly name: string; readonly children: ComponentChildren }) {
  return (
    <fieldset class="group">
      <legend>{name}</legend>
      <div class="actions">{children}</div>
    </fieldset>
  );
}

export function NodePanel({ node, onAct, onAsk, scene }: Props) {
  const actions = useInSight<HTMLDivElement>(node.id);
  return (
    <section class="card" aria-label={`Node ${node.id}`}>
      <h2>
        Node {node.id} <small>{wordFor(node)}</small> <WhyButton topic="role" what="role" onAsk={onAsk} />
      </h2>
      <Facts node={node} onAsk={onAsk} />
      {node.lost && <p class="hint">Its disk is gone for good. Remove it from the members, and add a spare node.</p>}
      <div class="node-actions" ref={actions}>
        {!node.lost && !node.up && <AtRest id={node.id} onAct={onAct} />}
        {node.up && <Actions node={node} scene={scene} onAct={onAct} />}
      </div>
    </section>
  );
}

function Facts({ node, onAsk }: Pick<Props, "node" | "onAsk">) {
  const voted = node.vote === 0 ? "nobody yet" : node.vote === node.id ? "itself" : `node ${node.vote}`;
  return (
    <dl class="facts">
      <dt>Term</dt>
      <dd>{node.term}</dd>
      <dt>Voted for</dt>
      <dd>
        {voted} {node.vote !== 0 && <WhyButton topic="vote" what="vote" onAsk={onAsk} />}
      </dd>
      <dt>Log</dt>
      <dd>
        {node.last} {node.last === 1 ? "entry" : "entries"}
        {node.durable < node.last ? `, ${node.durable} on disk` : ""}
      </dd>
      <dt>Committed</dt>
      <dd>
        {node.commit} {node.commit > 0 && <WhyButton topic="commit" what="commit" onAsk={onAsk} />}
      </dd>
      {node.snapshot > 0 && (
        <>
          <dt>Snapshot</dt>
          <dd>up to {node.snapshot}</dd>
        </>
      )}
      {node.state.length > 0 && (
        <>
          <dt>State</dt>
          <dd class="state">
            {node.state.map(([key, value]) => (
              <span key={key}>
                {key}={value}
              </span>
            ))}
          </dd>
        </>
      )}
    </dl>
  );
}

function AtRest({ id, onAct }: Pick<Props, "onAct"> & { readonly id: number }) {
  return (
    <div class="actions">
      <Do action={{ do: "restart", node: id }} onAct={onAct}>
        Restart
      </Do>
      <Do action={{ do: "lose disk", node: id }} onAct={onAct} hint="The node never comes back">
        Lose its disk
      </Do>
    </div>
  );
}

function Actions({ node, onAct, scene }: Omit<Props, "onAsk">) {
  const { id, paused } = node;
  const others = scene.nodes.filter((other) => other.id !== id && other.member).map((other) => other.id);
  return (
    <>
      <Group name="Clients">
        <Do action={{ do: "write", node: id }} onAct={onAct} hint="A client asks this node to write a key">
          Write here
        </Do>
        <Do action={{ do: "read", node: id }} onAct={onAct} hint="A client asks for the newest value of a key">
          Read here
        </Do>
      </Group>
      <Group name="Process">
        <Do action={{ do: "pause", node: id, on: !paused }} onAct={onAct} hint="It stands still, and does not notice">
          {paused ? "Wake up" : "Pause"}
        </Do>
        <Do action={{ do: "stop", node: id }} onAct={onAct} hint="It ends once all that it wrote is on disk">
          Stop
        </Do>
        <Do action={{ do: "crash", node: id }} onAct={onAct} hint="What is not on disk is lost">
          Crash
        </Do>
        <Do action={{ do: "fire timer", node: id }} onAct={onAct} hint="As if it had waited long enough">
          Fire its timer
        </Do>
      </Group>
      <Group name="Disk">
        <Do action={{ do: "snapshot", node: id }} onAct={onAct} hint="Saves the state, and shortens the log">
          Snapshot
        </Do>
        <Do action={{ do: "lose disk", node: id }} onAct={onAct} hint="The node never comes back">
          Lose its disk
        </Do>
        <Do action={{ do: "lie", node: id }} onAct={onAct} hint="The disk says that all is safe, and it is not">
          Let its disk lie
        </Do>
      </Group>
      {others.length > 0 && <Links id={id} others={others} scene={scene} onAct={onAct} />}
      {node.role === "leader" && others.length > 0 && (
        <Group name="Hand over">
          {others.map((other) => (
            <Do
              key={other}
              action={{ do: "transfer", node: id, target: other }}
              onAct={onAct}
              hint={`Let node ${other} lead`}
            >
              {other}
            </Do>
          ))}
        </Group>
      )}
    </>
  );
}

interface LinksProps extends Pick<Props, "onAct" | "scene"> {
  readonly id: number;
  readonly others: readonly number[];
}

function Links({ id, onAct, others, scene }: LinksProps) {
  const isCut = (other: number) => scene.links.some((link) => touches(link, id, other));
  const isCutOff = others.every(isCut);
  return (
    <Group name="Links">
      <Do action={{ do: isCutOff ? "connect" : "cut off", node: id }} onAct={onAct}>
        {isCutOff ? "Connect" : "Cut off"}
      </Do>
      {others.map((other) => (
        <button
          key={other}
          type="button"
          class="do"
          aria-pressed={isCut(other)}
          aria-label={`Cut the link to node ${other}`}
          title={`${isCut(other) ? "Heal" : "Cut"} the link to node ${other}`}
          onClick={() => onAct({ do: isCut(other) ? "heal" : "cut", from: id, to: other })}
        >
          {other}
        </button>
      ))}
    </Group>
  );
}

function touches({ from, to }: { from: number; to: number }, a: number, b: number): boolean {
  return (from === a && to === b) || (from === b && to === a);
}
