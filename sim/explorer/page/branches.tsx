/** The list of a run's branches, and the comparison of two. */

import type { Divergence } from "../divergence.js";
import type { Player, PlayerState } from "./player.js";

export function Branches({ player, state }: { player: Player; state: PlayerState }) {
  const { branch, branches, other } = state;
  if (branches.length < 2) return null;
  return (
    <nav class="branches" aria-label="Branches">
      {branches.map(({ id, name }) => (
        <span key={id} class={id === branch ? "branch here" : "branch"}>
          <button type="button" aria-current={id === branch} onClick={() => void player.enterAt(id)}>
            {name}
          </button>
          {id !== branch && (
            <button
              type="button"
              class="compare"
              aria-pressed={other?.branch === id}
              aria-label={`Compare with ${name}`}
              title={`Show "${name}" beside this one`}
              onClick={() => void player.compareWith(other?.branch === id ? null : id)}
            >
              compare
            </button>
          )}
        </span>
      ))}
      {other !== null && <Difference divergence={other.divergence} player={player} />}
    </nav>
  );
}

function Difference({ divergence, player }: { divergence: Divergence; player: Player }) {
  const [here, there] = divergence.next;
  return (
    <p class="divergence">
      <button type="button" onClick={() => player.seekPosition(divergence.position)}>
        They part here
      </button>
      : <b>{here === "" ? "this one ends" : here}</b> <i>or</i> <b>{there === "" ? "the other ends" : there}</b>
    </p>
  );
}
