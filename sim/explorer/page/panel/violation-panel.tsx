/** The panel of a broken rule: the rule, the facts that contradict it, and the possible next actions. */

import { sentenceOf } from "../../rules.js";
import type { ViolationView } from "../../scene/scene.js";
import type { Player } from "../player.js";
import { useInSight } from "./in-sight.js";

export function ViolationPanel({ player, violation }: { violation: ViolationView; player: Player }) {
  const card = useInSight(violation.at);
  return (
    <section class="card violation" role="alert" aria-label="A rule is broken" ref={card}>
      <h2>Broken: {violation.rule}</h2>
      <p>{sentenceOf(violation.rule)}</p>
      <p class="detail">{violation.detail}</p>
      <div class="actions">
        <button type="button" class="do" onClick={() => void player.step(-1)}>
          One step back
        </button>
      </div>
    </section>
  );
}
