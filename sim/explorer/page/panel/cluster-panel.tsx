/** The cluster's panel: its state in a sentence, and the actions on the whole cluster. */

import { useState } from "preact/hooks";
import type { Action } from "../../actions.js";
import { listOf } from "../../lists.js";
import type { NodeView, Scene } from "../../scene/scene.js";

interface Props {
  readonly scene: Scene;
  readonly onAct: (action: Action) => void;
}

/** The leader; the one of the latest term, if an old leader does not know yet. */
export function leaderOf(scene: Scene): number {
  const leaders = scene.nodes.filter((node) => node.up && node.role === "leader" && node.failure === null);
  return leaders.sort((a, b) => b.term - a.term)[0]?.id ?? 0;
}

export function sentenceFor(scene: Scene): string {
  const leader = leaderOf(scene);
  const { committed } = scene;
  const done =
    committed === 0
      ? "Nothing is committed yet."
      : `${committed} ${committed === 1 ? "entry is" : "entries are"} committed.`;
  if (leader !== 0) return `Node ${leader} leads in term ${scene.nodes[leader - 1]?.term ?? 0}. ${done}`;
  const asking = scene.nodes.find((node) => node.up && (node.role === "candidate" || node.role === "pre-candidate"));
  if (asking !== undefined) return `Node ${asking.id} wants to lead, and asks the others. ${done}`;
  return `Nobody leads. The first whose patience ends will ask for votes. ${done}`;
}

const RECOVERY =
  "All links heal, and all nodes run again. Then somebody has to lead, and to answer: a rule that is checked now";

/** Whether a node has a fault that can be undone: it is down, paused or stopped, but not lost. */
function isHurt({ failure, lost, paused, up }: NodeView): boolean {
  return !lost && (!up || paused || failure !== null);
}

export function ClusterPanel({ onAct, scene }: Props) {
  const [text, setText] = useState("");
  const leader = leaderOf(scene);
  const write = (event: Event) => {
    event.preventDefault();
    onAct(text === "" ? { do: "write", node: leader } : { do: "write", node: leader, text });
    setText("");
  };
  return (
    <section class="card" aria-label="Cluster">
      <p class="summary">{sentenceFor(scene)}</p>
      <form class="write" onSubmit={write}>
        <input
          value={text}
          maxLength={200}
          placeholder="x=5"
          aria-label="Command"
          onInput={(event) => setText(event.currentTarget.value)}
        />
        <button type="submit" class="primary" disabled={leader === 0}>
          Write
        </button>
      </form>
      {(scene.links.length > 0 || scene.nodes.some(isHurt)) && (
        <div class="actions">
          {scene.links.length > 0 && (
            <button type="button" class="do" onClick={() => onAct({ do: "heal all" })}>
              Heal all links
            </button>
          )}
          <button type="button" class="do" title={RECOVERY} onClick={() => onAct({ do: "recover" })}>
            Let it recover
          </button>
        </div>
      )}
      <Members scene={scene} onAct={onAct} />
    </section>
  );
}

/** The members of the cluster: a change of several at once goes through a joint configuration. */
function Members({ onAct, scene }: Props) {
  const now = scene.nodes.filter((node) => node.member && !node.learner).map(({ id }) => id);
  const learners = scene.nodes.filter((node) => node.member && node.learner).map(({ id }) => id);
  const [wanted, setWanted] = useState<readonly number[] | null>(null);
  const chosen = wanted ?? now;
  const differs = chosen.length > 0 && chosen.toSorted().join() !== now.join();
  const toggle = (id: number) => setWanted(chosen.includes(id) ? chosen.filter((one) => one !== id) : [...chosen, id]);
  return (
    <fieldset class="choice">
      <legend>Members</legend>
      {scene.nodes.map(({ id }) => (
        <label key={id} class={chosen.includes(id) ? "chosen" : ""}>
          <input type="checkbox" checked={chosen.includes(id)} onChange={() => toggle(id)} />
          {id}
        </label>
      ))}
      {learners.length > 0 && !differs && (
        <button type="button" class="do" onClick={() => onAct({ do: "members", voters: now, learners: [] })}>
          {`Remove ${learners.length === 1 ? "learner" : "learners"} ${listOf(learners)}`}
        </button>
      )}
      {differs && (
        <button
          type="button"
          class="do"
          disabled={leaderOf(scene) === 0}
          onClick={() => {
            onAct({ do: "members", voters: chosen, learners: learners.filter((id) => !chosen.includes(id)) });
            setWanted(null);
          }}
        >
          Change
        </button>
      )}
    </fieldset>
  );
}
