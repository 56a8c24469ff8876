/** The page of a simulated cluster. */

import { useCallback, useEffect, useState } from "preact/hooks";
import { reasonOf } from "../../../host/base/fs-errors.js";
import type { Core } from "./client.js";
import { Header } from "./header.js";
import { Help } from "./help.js";
import { useKeys } from "./keys.js";
import { isLive, Navigation, opened } from "./navigation.js";
import { openAddress, openFile } from "./opening.js";
import type { Player, PlayerState } from "./player.js";
import { Runs } from "./runs.js";
import { Stage } from "./stage.js";
import { beginLesson } from "./tour/tour.js";

interface Props {
  readonly player: Player;
  readonly core: Promise<Core>;
}

export function App({ core, player }: Props) {
  const [loaded, setLoaded] = useState<Core | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(true);
  const [lesson, setLesson] = useState<number | null>(null);
  const act = useCallback(async (what: () => Promise<void>) => {
    setProblem(null);
    setBusy(true);
    try {
      await what();
    } catch (error) {
      setProblem(reasonOf(error));
    }
    setBusy(false);
  }, []);
  const onDo = useCallback((what: () => Promise<void>) => void act(what), [act]);
  useEffect(() => {
    const open = async () => {
      const { hash } = location;
      const tour = /^#tour=(\d+)$/.exec(hash);
      setLesson(tour === null ? null : Number(tour[1]) - 1);
      opened.hash = undefined;
      await (tour === null ? openAddress(player, hash) : beginLesson(player, Number(tour[1]) - 1));
      // A lesson's progress is not kept: it begins anew.
      if (tour === null) opened.hash = hash;
    };
    onDo(async () => {
      setLoaded(await core);
      if (opened.hash !== location.hash) await open();
    });
    const onChange = () => {
      // This view is about to give way, and its run is to be kept.
      if (!isLive(location.hash)) onDo(open);
    };
    window.addEventListener("hashchange", onChange);
    return () => {
      window.removeEventListener("hashchange", onChange);
      player.play(false);
    };
  }, [core, player, onDo]);
  const goTo = useCallback((next: number | null) => {
    location.hash = next === null ? "#simulator" : `#tour=${next + 1}`;
  }, []);
  useDrops(onDo, player);
  useKeys(player);
  const state = usePlayer(player);
  return (
    <>
      <Header core={loaded}>
        <Navigation here={lesson === null ? "simulator" : "tour"} />
        <Runs player={player} onDo={onDo} />
        <Help core={loaded} />
      </Header>
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
          {state.scene === null ? (
            <button type="button" class="do" onClick={() => onDo(() => openAddress(player, ""))}>
              Begin anew
            </button>
          ) : (
            <button type="button" class="do" onClick={() => setProblem(null)}>
              Close
            </button>
          )}
        </p>
      )}
      {state.scene !== null && (
        <Stage player={player} state={state} scene={state.scene} lesson={lesson} onLesson={goTo} />
      )}
      {isBusy && (
        <p class="busy" role="status">
          {state.scene === null ? "Starting the core…" : "Running…"}
        </p>
      )}
    </>
  );
}

/** Lets the user open a trace by dropping its file anywhere on the page. */
function useDrops(onDo: (what: () => Promise<void>) => void, player: Player): void {
  useEffect(() => {
    const over = (event: DragEvent) => event.preventDefault();
    const drop = (event: DragEvent) => {
      event.preventDefault();
      const [file] = event.dataTransfer?.files ?? [];
      if (file !== undefined) onDo(() => openFile(player, file));
    };
    window.addEventListener("dragover", over);
    window.addEventListener("drop", drop);
    return () => {
      window.removeEventListener("dragover", over);
      window.removeEventListener("drop", drop);
    };
  }, [onDo, player]);
}

/** The player's state in a view. */
function usePlayer(player: Player): PlayerState {
  const [state, setState] = useState(player.state);
  useEffect(() => player.subscribe(() => setState(player.state)), [player]);
  return state;
}
