/** The keyboard: everything that the time controls do, nodes by their number, and messages one after the other. */

import { useEffect } from "preact/hooks";
import { nodeIn, type Player } from "./player.js";

/** Whether keys are for something else: a field, or an open dialog. */
export function isTyping(target: EventTarget | null): boolean {
  if (document.querySelector("dialog[open]") !== null) return true;
  return target instanceof HTMLElement && target.matches("input, select, textarea");
}

function onKey(player: Player, event: KeyboardEvent): boolean {
  const { scene, selection } = player.state;
  const node = nodeIn(selection);
  const isUp = scene?.nodes.find(({ id }) => id === node)?.up === true;
  switch (event.key) {
    case " ":
      if (event.target instanceof HTMLButtonElement) return false;
      player.play();
      return true;
    case "ArrowRight":
      void player.step(1);
      return true;
    case "ArrowLeft":
      void player.step(-1);
      return true;
    case "Home":
      player.seek(0, 0);
      return true;
    case "End":
      if (scene !== null) player.seekPosition(scene.length);
      return true;
    case "Escape":
      player.select(null);
      return true;
    case "m":
      selectMessage(player);
      return true;
    case "e":
      selectEntry(player);
      return true;
    case "c":
      if (node > 0) void player.act({ do: isUp ? "crash" : "restart", node });
      return node > 0;
    default: {
      const id = Number(event.key);
      if (!(scene?.nodes.some((one) => one.id === id) ?? false)) return false;
      player.select({ node: id });
      return true;
    }
  }
}

/** Selects the next message that is in flight. */
function selectMessage(player: Player): void {
  const { scene, selection } = player.state;
  const serials = scene?.messages.filter(({ delivery }) => delivery !== "lost").map(({ serial }) => serial) ?? [];
  const here = selection !== null && "message" in selection ? serials.indexOf(selection.message) : -1;
  const next = serials[(here + 1) % Math.max(1, serials.length)];
  if (next !== undefined) player.select({ message: next });
}

/** Selects the newest entry of the selected node or the longest log; or the one before the selected entry. */
function selectEntry(player: Player): void {
  const { scene, selection } = player.state;
  if (scene === null) return;
  const longest = scene.nodes.reduce((one, other) => (other.last > one.last ? other : one));
  const isEntry = selection !== null && "entry" in selection;
  const of = isEntry ? selection.of : nodeIn(selection) || longest.id;
  const entry = isEntry ? selection.entry - 1 : (scene.nodes.find(({ id }) => id === of)?.last ?? 0);
  if (entry === 0) return;
  const [first, last] = scene.window;
  if (entry < first) player.lastIndex = entry + last - first;
  else if (entry > last) player.lastIndex = undefined;
  player.select({ entry, of });
}

export function useKeys(player: Player): void {
  useEffect(() => {
    const listen = (event: KeyboardEvent) => {
      if (isTyping(event.target) || event.ctrlKey || event.metaKey || event.altKey) return;
      if (onKey(player, event)) event.preventDefault();
    };
    window.addEventListener("keydown", listen);
    return () => window.removeEventListener("keydown", listen);
  }, [player]);
}
