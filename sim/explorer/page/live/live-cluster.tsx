/** The running cluster of the node that serves the page. */

import { useState } from "preact/hooks";
import type { ClusterBody } from "../../../../host/server/cluster/cluster-body.js";
import { Cluster } from "../cluster/cluster.js";
import { Header } from "../header.js";
import { Places } from "../places.js";
import { nodeIn, type Selection } from "../player.js";
import { Keys } from "./keys.js";
import { Leaders } from "./leaders.js";
import { type Login, speakAs } from "./node.js";
import { pictureOf } from "./picture.js";
import { Positions } from "./positions.js";
import { commitRates, committed } from "./rates.js";
import { SignIn } from "./sign-in.js";
import { Trend } from "./trend.js";
import { type Look, NOBODY, useCluster } from "./watching.js";

/** Who leads by the latest term that anybody tells of; 0 for nobody. */
export function leaderOf({ members }: ClusterBody): { readonly leader: number; readonly term: number } {
  const told = members.flatMap(({ status }) => (status === null ? [] : [{ leader: status.leader, term: status.term }]));
  const latest = Math.max(0, ...told.map(({ term }) => term));
  return { leader: told.find(({ leader, term }) => term === latest && leader !== 0)?.leader ?? 0, term: latest };
}

function sentenceFor(cluster: ClusterBody): string {
  const { leader, term } = leaderOf(cluster);
  const silent = cluster.members.filter(({ status }) => status === null).map(({ id }) => id);
  const led = leader === 0 ? "Nobody leads at the moment." : `Node ${leader} leads in term ${term}.`;
  if (cluster.members.length === 1) return `${led} It is the only member.`;
  if (silent.length === 0) return `${led} All ${cluster.members.length} members answer.`;
  const [who, tell] = silent.length === 1 ? ["Node", "tells"] : ["Nodes", "tell"];
  return `${led} ${who} ${silent.join(", ")} of ${cluster.members.length} ${tell} nothing.`;
}

export function LiveCluster() {
  const [user, setUser] = useState(NOBODY);
  const { looks, problem, refusal } = useCluster(user);
  const cluster = looks.at(-1)?.cluster;
  const own = cluster?.members.find(({ id }) => id === cluster.node)?.status ?? null;
  const signIn = (login: Login | null) => {
    speakAs(login);
    setUser(({ turn }) => ({ name: login?.name ?? null, turn: turn + 1 }));
  };
  return (
    <>
      <Header core={own === null ? null : { sha256: own.core }}>
        <Places here="cluster" />
        {user.name !== null && refusal === null && (
          <button type="button" onClick={() => signIn(null)}>{`Sign out ${user.name}`}</button>
        )}
      </Header>
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {refusal !== null && <SignIn reason={refusal} onSignIn={signIn} />}
      {cluster === undefined && problem === null && refusal === null && (
        <p class="busy" role="status">
          Asking the cluster…
        </p>
      )}
      {cluster !== undefined && <Shown key={user.turn} looks={looks} cluster={cluster} onSignIn={signIn} />}
    </>
  );
}

interface ShownProps {
  readonly looks: readonly Look[];
  /** The latest of them. */
  readonly cluster: ClusterBody;
  readonly onSignIn: (login: Login) => void;
}

function Shown({ cluster, looks, onSignIn }: ShownProps) {
  const [selection, setSelection] = useState<Selection>(null);
  const own = cluster.members.find(({ id }) => id === cluster.node)?.status ?? null;
  const selected = nodeIn(selection);
  return (
    <main class="live">
      <div class="state">
        <p class="summary">{sentenceFor(cluster)}</p>
        <Trend rates={commitRates(looks)} total={committed(cluster)} />
        <figure>
          <Cluster picture={pictureOf(cluster)} selection={selection} differing={[]} onSelect={setSelection} />
        </figure>
        <Positions looks={looks} selected={selected} onSelect={(node) => setSelection({ node })} />
      </div>
      <div class="beside">
        <Keys commit={own?.applied ?? 0} count={own?.keys ?? 0} onSignIn={onSignIn} />
        <Leaders changes={cluster.leaders} />
      </div>
    </main>
  );
}
