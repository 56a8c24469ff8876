/** The dialog in which runs are opened, saved and passed on. */

import { useRef, useState } from "preact/hooks";
import { MAX_PRESET_NODES } from "../scenario/preset.js";
import { linkTo, type OpenRun, openCluster, openFile, openSeed, saveTrace, seedOf } from "./opening.js";
import type { Player } from "./player.js";

interface Props {
  /** The player of the run that the page shows. */
  readonly player: Player;
  /** Replaces the user's run. That may take a while, or fail. */
  readonly onOpen: Run;
}

export function Runs({ onOpen, player }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [showings, setShowings] = useState(0);
  const show = () => {
    setShowings(showings + 1);
    dialog.current?.showModal();
  };
  const run: Run = (open) => {
    dialog.current?.close();
    onOpen(open);
  };
  return (
    <>
      <button type="button" onClick={show}>
        Runs
      </button>
      <dialog ref={dialog} aria-label="Runs">
        <form method="dialog">
          <button type="submit" class="close" aria-label="Close">
            ×
          </button>
        </form>
        <NewCluster run={run} />
        <FromFile run={run} />
        <FromSeed run={run} />
        {/* A link holds one run as it was, so the key drops it when the run may have changed. */}
        <PassOn key={`${showings} ${player.runs} ${location.hash}`} player={player} />
      </dialog>
    </>
  );
}

type Run = (open: OpenRun) => void;

function NewCluster({ run }: { run: Run }) {
  const sizes = [1, 3, 5, MAX_PRESET_NODES];
  return (
    <section>
      <h2>A new cluster</h2>
      <div class="actions">
        {sizes.map((nodes) => (
          <button
            key={nodes}
            type="button"
            class="do"
            onClick={() => run((player) => openCluster(player, { nodes, seed: Date.now() % 1_000_000 }))}
          >
            {nodes === 1 ? "1 node" : `${nodes} nodes`}
          </button>
        ))}
      </div>
    </section>
  );
}

function FromFile({ run }: { run: Run }) {
  return (
    <section>
      <h2>A trace</h2>
      <p class="hint">
        <code>metalraft sim --record run.trace</code> writes one. Choose it here, or drop it anywhere on the page.
      </p>
      <input
        type="file"
        aria-label="Trace file"
        onChange={(event) => {
          const [file] = event.currentTarget.files ?? [];
          event.currentTarget.value = "";
          if (file !== undefined) run((player) => openFile(player, file));
        }}
      />
    </section>
  );
}

function FromSeed({ run }: { run: Run }) {
  return (
    <section>
      <h2>A seed</h2>
      <form
        class="seed"
        onSubmit={(event) => {
          event.preventDefault();
          const entries = [...new FormData(event.currentTarget)].map(([name, value]) => [name, `${value}`]);
          run(async (player) => openSeed(player, seedOf(new URLSearchParams(entries))));
        }}
      >
        <label>
          Seed <input name="seed" inputMode="numeric" value="7" required />
        </label>
        <label>
          Nodes <input name="nodes" inputMode="numeric" value="5" required />
        </label>
        <label>
          Steps <input name="steps" inputMode="numeric" value="20000" required />
        </label>
        <label class="wide">
          Faults <input name="faults" value="usual" />
        </label>
        <button type="submit" class="primary">
          Run
        </button>
      </form>
    </section>
  );
}

function PassOn({ player }: { player: Player }) {
  const [link, setLink] = useState<string | null | undefined>();
  return (
    <section>
      <h2>This run</h2>
      <div class="actions">
        <button type="button" class="do" onClick={async () => setLink(await linkTo(player))}>
          Make a link
        </button>
        <button type="button" class="do" onClick={() => void saveTrace(player)}>
          Save as a trace
        </button>
      </div>
      {link === null && <p class="hint">It is too long for a link. Save it as a trace.</p>}
      {typeof link === "string" && (
        <input class="link" aria-label="Link" readOnly value={link} onFocus={(event) => event.currentTarget.select()} />
      )}
    </section>
  );
}
