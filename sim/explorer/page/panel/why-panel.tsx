/** The panel for an explanation: a chain of events, each a link to its position. */

import type { Explanation } from "../../why/explanation.js";
import type { Player } from "../player.js";
import { useInSight } from "./in-sight.js";

interface Props {
  readonly explanation: Explanation;
  readonly player: Player;
}

export function WhyPanel({ explanation: { causes, question }, player }: Props) {
  const card = useInSight(question);
  return (
    <section class="card why" aria-label="Why?" ref={card}>
      <button type="button" class="close" aria-label="Close" onClick={() => player.forgetWhy()}>
        ×
      </button>
      <h2>{question}</h2>
      {causes.length === 0 && <p class="hint">Nothing has happened yet that would need a reason.</p>}
      <ol>
        {causes.map(({ position, text }, i) => (
          <li key={`${position} ${text}`}>
            <button type="button" onClick={() => player.seekPosition(position)} title="Go to this moment">
              {text}
            </button>
            {i === causes.length - 1 && <span class="for-readers">That is why.</span>}
          </li>
        ))}
      </ol>
    </section>
  );
}
