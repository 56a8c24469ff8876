/** The main view: the picture, the panel of the selection, the logs, and the timeline. */

import { useCallback, useState } from "preact/hooks";
import type { Action } from "../actions.js";
import type { Scene } from "../scene/scene.js";
import { Branches } from "./branches.js";
import { Cluster } from "./cluster/cluster.js";
import { Logs } from "./logs.js";
import { ClusterPanel } from "./panel/cluster-panel.js";
import { EntryPanel } from "./panel/entry-panel.js";
import { MessagePanel } from "./panel/message-panel.js";
import { NodePanel } from "./panel/node-panel.js";
import { Steps } from "./panel/steps.js";
import { ViolationPanel } from "./panel/violation-panel.js";
import { WhyPanel } from "./panel/why-panel.js";
import { nodeIn, type Player, type PlayerState, type Selection } from "./player.js";
import { Timeline } from "./timeline/timeline.js";
import { SituationCard } from "./tour/situation.js";
import { Tour } from "./tour/tour.js";
import { Transport } from "./transport.js";

interface Props {
  readonly player: Player;
  readonly state: PlayerState;
  readonly scene: Scene;
}

interface StageProps extends Props {
  /** The index of the tour's current lesson; null outside the tour. */
  readonly lesson: number | null;
  readonly onLesson: (lesson: number | null) => void;
}

export function Stage({ lesson, onLesson, player, scene, state }: StageProps) {
  const { branch, isPlaying, notice, selection, speed } = state;
  const outline = state.branches[branch]?.outline;
  const [task, setTask] = useState<string | null>(null);
  const select = useCallback((selected: Selection) => player.select(selected), [player]);
  const setRoom = useCallback(
    (entries: number) => {
      player.entries = entries;
      void player.look();
    },
    [player],
  );
  const scroll = useCallback(
    (lastIndex: number | undefined) => {
      player.lastIndex = lastIndex;
      void player.look();
    },
    [player],
  );
  return (
    <main>
      {/* The panel of a selection may push the tour's card out of sight. */}
      <Pictures player={player} scene={scene} state={state} task={selection === null ? null : task} />
      <aside>
        {lesson !== null && (
          <Tour key={scene.run} player={player} at={lesson} scene={scene} onGo={onLesson} onTask={setTask} />
        )}
        {outline !== undefined && <SituationCard player={player} scene={scene} outline={outline} />}
        {/* A situation needs the room for its events, until the reader selects something. */}
        {(outline === undefined || selection !== null) && <Panels player={player} scene={scene} state={state} />}
        {lesson === null && (
          <Steps
            key={scene.run}
            player={player}
            branch={branch}
            scene={scene}
            divergence={state.other?.divergence.position}
          />
        )}
      </aside>
      <Logs scene={scene} selection={selection} onSelect={select} onRoom={setRoom} onScroll={scroll} />
      <footer>
        <Branches player={player} state={state} />
        <div class="time">
          <Transport player={player} scene={scene} isPlaying={isPlaying} speed={speed} />
          <Timeline
            key={scene.run}
            player={player}
            branch={branch}
            scene={scene}
            divergence={state.other?.divergence.tick}
          />
        </div>
        {notice !== null && (
          <p class="notice" role="status">
            {notice}
          </p>
        )}
      </footer>
    </main>
  );
}

interface PicturesProps extends Props {
  /** The tour's task, which replaces the caption. */
  readonly task: string | null;
}

/** The cluster, and beside it the same moment of another branch. */
function Pictures({ player, scene, state: { branches, isPlaying, other, selection }, task }: PicturesProps) {
  const beside = other?.scene ?? null;
  const differing =
    beside === null ? [] : scene.nodes.filter((node, i) => differs(node, beside.nodes[i])).map(({ id }) => id);
  const toggle = (from: number, to: number, isCut: boolean) =>
    void player.act({ do: isCut ? "heal" : "cut", from, to });
  return (
    <div class={beside === null ? "pictures" : "pictures two"}>
      <figure>
        <Cluster
          picture={scene}
          selection={selection}
          differing={differing}
          onSelect={(selected) => player.select(selected)}
          onToggleLink={toggle}
        />
        {task === null ? (
          <figcaption aria-live={isPlaying ? "off" : "polite"}>{scene.step}</figcaption>
        ) : (
          <figcaption class="task" aria-hidden="true" data-task={task} />
        )}
      </figure>
      {beside !== null && (
        <figure class="other">
          <Cluster
            picture={beside}
            selection={null}
            differing={differing}
            onSelect={() => void player.enterAt(other?.branch ?? 0)}
            onToggleLink={() => void player.enterAt(other?.branch ?? 0)}
          />
          <figcaption>{branches[other?.branch ?? 0]?.name}</figcaption>
        </figure>
      )}
    </div>
  );
}

/** Whether a node's state differs in another branch, apart from its timers and messages. */
function differs(one: Scene["nodes"][number], other: Scene["nodes"][number] | undefined): boolean {
  if (other === undefined) return true;
  const same = ["up", "role", "term", "commit", "last", "leader", "member"] as const;
  return same.some((field) => one[field] !== other[field]);
}

function Panels({ player, scene, state: { selection, why } }: Props) {
  const act = (action: Action) => void player.act(action);
  const node = scene.nodes.find(({ id }) => id === nodeIn(selection));
  return (
    <>
      {scene.violation !== null && <ViolationPanel player={player} violation={scene.violation} />}
      {why !== null && <WhyPanel explanation={why} player={player} />}
      {node !== undefined && (
        <NodePanel node={node} scene={scene} onAct={act} onAsk={(topic) => void player.ask(node.id, topic)} />
      )}
      {selection !== null && "message" in selection && (
        <MessagePanel serial={selection.message} scene={scene} onAct={act} />
      )}
      {selection !== null && "entry" in selection && (
        <EntryPanel
          index={selection.entry}
          of={selection.of}
          scene={scene}
          onAsk={(topic) => void player.ask(selection.of, topic)}
        />
      )}
      {selection === null && <ClusterPanel scene={scene} onAct={act} />}
    </>
  );
}
