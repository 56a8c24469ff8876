/** The page of a simulated cluster. */

import { useCallback, useEffect, useState } from "preact/hooks";
import { reasonOf } from "../../../host/base/fs-errors.js";
import type { Core } from "./client.js";
import { Header } from "./header.js";
import { Help } from "./help.js";
import { useKeys } from "./keys.js";
import { isLive, Navigation, opened, SIMULATOR } from "./navigation.js";
import { type OpenRun, openAddress, openFile } from "./opening.js";
import type { Player, PlayerState } from "./player.js";
import { Runs } from "./runs.js";
import { simulator } from "./simulators.js";
import { Stage } from "./stage.js";
import { beginLesson } from "./tour/tour.js";

/** The index of the tour's lesson that an address names; null outside the tour. */
function lessonIn(hash: string): number | null {
  const tour = /^#tour=(\d+)$/.exec(hash);
  return tour === null ? null : Number(tour[1]) - 1;
}

function simulatorOf(lesson: number | null) {
  return simulator(lesson === null ? "simulator" : "tour");
}

/** Opens the run of an address, unless it is open already. If that fails, the earlier run stays, with its address. */
async function showRun(player: Player, hash: string): Promise<void> {
  const earlier = opened.hash;
  if (hash === earlier) return;
  opened.hash = hash;
  try {
    await openAddress(player, hash);
  } catch (error) {
    opened.hash = earlier;
    throw error;
  }
}

/** Replaces the user's run with one that has no address, and shows it. */
async function replaceRun(open: OpenRun): Promise<void> {
  const { core, player } = simulator("simulator");
  await core;
  await open(player);
  opened.hash = SIMULATOR;
  if (lessonIn(location.hash) !== null) location.hash = SIMULATOR;
  else if (!isLive(location.hash)) history.replaceState(null, "", SIMULATOR);
}

export function App() {
  const [loaded, setLoaded] = useState<Core | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(true);
  const [lesson, setLesson] = useState(lessonIn(location.hash));
  const { player } = simulatorOf(lesson);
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
    const open = () => {
      const { hash } = location;
      // This view is about to give way, and its run is to be kept.
      if (isLive(hash)) return;
      const at = lessonIn(hash);
      setLesson(at);
      onDo(async () => {
        const shown = simulatorOf(at);
        setLoaded(await shown.core);
        // A lesson's progress is not kept: it begins anew.
        await (at === null ? showRun(shown.player, hash || SIMULATOR) : beginLesson(shown.player, at));
      });
    };
    open();
    window.addEventListener("hashchange", open);
    return () => window.removeEventListener("hashchange", open);
  }, [onDo]);
  useEffect(() => () => player.play(false), [player]);
  const onOpen = useCallback((open: OpenRun) => onDo(() => replaceRun(open)), [onDo]);
  const goTo = useCallback((next: number | null) => {
    location.hash = next === null ? (opened.hash ?? SIMULATOR) : `#tour=${next + 1}`;
  }, []);
  useDrops(onOpen);
  useKeys(player);
  const state = usePlayer(player);
  return (
    <>
      <Header core={loaded}>
        <Navigation here={lesson === null ? "simulator" : "tour"} />
        <Runs player={player} onOpen={onOpen} />
        <Help core={loaded} />
      </Header>
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
          {state.scene === null ? (
            <button type="button" class="do" onClick={() => onOpen((own) => openAddress(own, ""))}>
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
        <Stage
          key={lesson === null}
          player={player}
          state={state}
          scene={state.scene}
          lesson={lesson}
          onLesson={goTo}
        />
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
function useDrops(onOpen: (open: OpenRun) => void): void {
  useEffect(() => {
    const over = (event: DragEvent) => event.preventDefault();
    const drop = (event: DragEvent) => {
      event.preventDefault();
      const [file] = event.dataTransfer?.files ?? [];
      if (file !== undefined) onOpen((player) => openFile(player, file));
    };
    window.addEventListener("dragover", over);
    window.addEventListener("drop", drop);
    return () => {
      window.removeEventListener("dragover", over);
      window.removeEventListener("drop", drop);
    };
  }, [onOpen]);
}

/** The player's state in a view. */
function usePlayer(player: Player): PlayerState {
  const [, setState] = useState(player.state);
  useEffect(() => player.subscribe(() => setState(player.state)), [player]);
  return player.state;
}
