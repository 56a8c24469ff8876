/** An entry's panel: its contents, and the nodes that have it. */

import { listOf } from "../../lists.js";
import type { EntryView, Scene } from "../../scene/scene.js";
import { type Asking, WhyButton } from "./why-button.js";

interface Props extends Asking {
  readonly index: number;
  /** The node whose log has the entry. */
  readonly of: number;
  readonly scene: Scene;
}

const WHAT = {
  start: "With it a leader begins its term.",
  members: "Who belongs to the cluster from here on.",
} as const;

export function EntryPanel({ index, of, onAsk, scene }: Props) {
  const at = (id: number) => scene.nodes[id - 1]?.entries.find((entry) => entry.index === index);
  const entry = at(of);
  if (entry === undefined) {
    return (
      <section class="card" aria-label="Entry">
        <h2>Entry {index}</h2>
        <p class="hint">Node {of} does not have it at this moment, or it is out of sight.</p>
      </section>
    );
  }
  const isSame = (other: EntryView | undefined) => other?.term === entry.term;
  const ids = scene.nodes.map(({ id }) => id);
  const holders = ids.filter((id) => isSame(at(id)) && at(id)?.durable === true);
  const others = ids.filter((id) => at(id) !== undefined && !isSame(at(id)));
  return (
    <section class="card" aria-label="Entry">
      <h2>
        Entry {index} <small>in the log of node {of}</small>
      </h2>
      <p class={entry.kind === "command" ? "said" : ""}>{entry.kind === "command" ? entry.text : WHAT[entry.kind]}</p>
      <dl class="facts">
        <dt>Term</dt>
        <dd>{entry.term}</dd>
        <dt>On disk on</dt>
        <dd>{listOf(holders)}</dd>
        {others.length > 0 && (
          <>
            <dt>Another on</dt>
            <dd>{listOf(others)}</dd>
          </>
        )}
        <dt>Committed</dt>
        <dd>
          {entry.committed ? "yes" : "not yet"}{" "}
          {entry.committed && <WhyButton topic={{ entry: index }} what="commit" onAsk={onAsk} />}
        </dd>
      </dl>
    </section>
  );
}
