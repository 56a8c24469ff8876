/** The latest leaders, as the node that serves the page noticed them. */

import type { LeaderChange } from "../../../../host/server/cluster/cluster-body.js";

const SHOWN = 8;

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });
const day = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

export function Leaders({ changes }: { readonly changes: readonly LeaderChange[] }) {
  return (
    <section class="leaders" aria-label="Changes of leadership">
      <h2>Changes of leadership</h2>
      {changes.length === 0 && <p class="hint">None since this node was started.</p>}
      <ol>
        {changes.slice(0, SHOWN).map(({ at, leader, term }) => (
          <li key={`${at} ${term} ${leader}`}>
            <time dateTime={new Date(at).toISOString()} title={day.format(at)}>
              {clock.format(at)}
            </time>{" "}
            {leader === 0 ? "nobody" : `node ${leader}`} <small>term {term}</small>
          </li>
        ))}
      </ol>
    </section>
  );
}
