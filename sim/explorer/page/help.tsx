/** The help dialog: the picture's legend, and the keyboard shortcuts. */

import { useRef, useState } from "preact/hooks";
import type { MessageName } from "../text/message-fields.js";
import type { Core } from "./client.js";
import { SHAPES } from "./cluster/messages.js";

const SHOWN: readonly MessageName[] = [
  "entries",
  "acknowledgement",
  "heartbeat",
  "vote request",
  "vote",
  "refusal",
  "snapshot",
  "handover",
];

const KEYS: readonly (readonly [keys: string, does: string])[] = [
  ["Space", "run, pause"],
  ["← →", "one step back, one ahead"],
  ["Home End", "the beginning, the end"],
  ["+ −", "look closer at the time line, or less close"],
  ["1 … 9", "select a node"],
  ["c", "crash the selected node, or restart it"],
  ["m", "select the next message"],
  ["e", "select the newest entry, then the one before"],
  ["Esc", "select nothing"],
];

export function Help({ core }: { readonly core: Core | null }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isOpen, setOpen] = useState(false);
  const open = () => {
    setOpen(true);
    dialog.current?.showModal();
  };
  return (
    <>
      <button type="button" onClick={open}>
        Help
      </button>
      <dialog ref={dialog} class="help" aria-label="Help" onClose={() => setOpen(false)}>
        <form method="dialog">
          <button type="submit" class="close" aria-label="Close">
            ×
          </button>
        </form>
        {isOpen && <Content core={core} />}
      </dialog>
    </>
  );
}

function Content({ core }: { readonly core: Core | null }) {
  return (
    <>
      <section>
        <h2>Messages</h2>
        <ul class="signs">
          {SHOWN.map((name) => (
            <li key={name}>
              <svg viewBox="-14 -12 28 24" aria-hidden="true" class={`message ${SHAPES[name].tone}`}>
                <path d={SHAPES[name].path} />
              </svg>
              {SHAPES[name].label}
            </li>
          ))}
        </ul>
        <p class="hint">A pale one waits for the disk. Colours stand for terms.</p>
      </section>
      <section>
        <h2>Entries</h2>
        <ul class="signs">
          <li>
            <span class="entry fresh">x=5</span> not on disk yet
          </li>
          <li>
            <span class="entry durable">x=5</span> on disk
          </li>
          <li>
            <span class="entry committed">x=5</span> committed
          </li>
        </ul>
      </section>
      <section>
        <h2>Time line</h2>
        <p class="hint">
          A bar for each node: full while it leads, hollow while it campaigns, a thin line while it is down. The marks
          above them are elections, then faults, then commits. Drag to go to any moment, and turn the wheel or spread
          two fingers to look closer.
        </p>
      </section>
      <section>
        <h2>Keys</h2>
        <dl class="facts">
          {KEYS.map(([keys, does]) => (
            <>
              <dt key={keys}>{keys}</dt>
              <dd>{does}</dd>
            </>
          ))}
        </dl>
      </section>
      {core !== null && (
        <p class="hint about">
          This page runs the core <code>{core.sha256}</code>, {core.bytes.toLocaleString("en")} bytes.
        </p>
      )}
    </>
  );
}
