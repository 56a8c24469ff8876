/** A message's panel: its fields, and the actions on it. */

import type { Action } from "../../actions.js";
import type { Scene } from "../../scene/scene.js";
import { SHAPES } from "../cluster/messages.js";

interface Props {
  readonly serial: number;
  readonly scene: Scene;
  readonly onAct: (action: Action) => void;
}

export function MessagePanel({ onAct, scene, serial }: Props) {
  const message = scene.messages.find((one) => one.serial === serial);
  if (message === undefined) {
    return (
      <section class="card">
        <h2>Message</h2>
        <p class="hint">It has arrived, or is not sent yet.</p>
      </section>
    );
  }
  const isHeld = message.delivery === "held up";
  const acts = isHeld ? (["let go", "deliver", "lose"] as const) : (["hold up", "deliver", "lose", "repeat"] as const);
  return (
    <section class="card" aria-label="Message">
      <h2>
        {message.from} → {message.to} <small>{message.name}</small>
      </h2>
      <p>
        {`${capital(SHAPES[message.name].label)} (term ${message.term})`}
        {message.delivery === "waits for the disk" ? ". It leaves once what it promises is on disk." : "."}
      </p>
      {(message.delivery === "under way" || isHeld) && (
        <div class="actions">
          {acts.map((what) => (
            <button key={what} type="button" class="do" onClick={() => onAct({ do: what, serial })}>
              {WORDS[what]}
            </button>
          ))}
        </div>
      )}
    </section>
  );
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const WORDS = {
  "hold up": "Hold it up",
  "let go": "Let it go on",
  deliver: "Deliver now",
  lose: "Lose it",
  repeat: "Send a copy",
} as const;
