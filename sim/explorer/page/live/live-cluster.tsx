/** The running cluster of the node that serves the page. */

import { useState } from "preact/hooks";
import { sentence } from "../../../../host/base/usage-error.js";
import type { ClusterBody } from "../../../../host/server/cluster/cluster-body.js";
import { type Health, healthOf } from "../../health.js";
import { Cluster } from "../cluster/cluster.js";
import { Header } from "../header.js";
import { Navigation } from "../navigation.js";
import { nodeIn, type Selection } from "../player.js";
import { Keys } from "./keys.js";
import { Leaders } from "./leaders.js";
import { Members } from "./members.js";
import { type Login, speakAs } from "./node.js";
import { pictureOf } from "./picture.js";
import { type Look, NOBODY, useCluster } from "./polling.js";
import { commitRates, committed, leaderlessTime } from "./rates.js";
import { SignIn } from "./sign-in.js";
import { Trend } from "./trend.js";

export function LiveCluster() {
  const [user, setUser] = useState(NOBODY);
  const { looks, problem, lacksQuorum, denial } = useCluster(user);
  const cluster = looks.at(-1)?.cluster;
  const alarm = problem === null ? null : alarmOf(problem, lacksQuorum);
  const own = cluster?.members.find(({ id }) => id === cluster.node)?.status ?? null;
  const signIn = (login: Login | null) => {
    speakAs(login);
    setUser(({ attempt }) => ({ name: login?.name ?? null, attempt: attempt + 1 }));
  };
  return (
    <>
      <Header core={own === null ? null : { sha256: own.core }}>
        <Navigation here="cluster" />
        {user.name !== null && denial === null && (
          <button type="button" onClick={() => signIn(null)}>{`Sign out ${user.name}`}</button>
        )}
      </Header>
      {alarm !== null && cluster === undefined && (
        <main class="live">
          <Banner {...alarm} />
        </main>
      )}
      {denial !== null && <SignIn reason={denial} onSignIn={signIn} />}
      {cluster === undefined && problem === null && denial === null && (
        <p class="busy" role="status">
          Asking the cluster…
        </p>
      )}
      {cluster !== undefined && (
        <Shown key={user.attempt} looks={looks} cluster={cluster} alarm={alarm} onSignIn={signIn} />
      )}
    </>
  );
}

function alarmOf(problem: string, lacksQuorum: boolean): Health {
  if (!lacksQuorum) {
    const detail = "The cluster's health is unknown, and this page is out of date. Try the address of another member.";
    return { level: "alarm", headline: problem, detail };
  }
  const detail = sentence(`Writes fail here. ${problem.charAt(0).toUpperCase()}${problem.slice(1)}`);
  return { level: "alarm", headline: "This node reaches no majority: no quorum", detail };
}

function Banner({ detail, headline, level }: Health) {
  return (
    <div class={`health ${level}`} role={level === "alarm" ? "alert" : "status"}>
      <p class="summary">{headline}</p>
      <p>{detail}</p>
    </div>
  );
}

interface ShownProps {
  readonly looks: readonly Look[];
  /** The latest sample of the cluster's state. */
  readonly cluster: ClusterBody;
  /** The reason why there is no later sample of the cluster's state. */
  readonly alarm: Health | null;
  readonly onSignIn: (login: Login) => void;
}

function Shown({ alarm, cluster, looks, onSignIn }: ShownProps) {
  const [selection, setSelection] = useState<Selection>(null);
  const own = cluster.members.find(({ id }) => id === cluster.node)?.status ?? null;
  const selected = nodeIn(selection);
  return (
    <main class={alarm === null ? "live" : "live stale"}>
      <Banner {...(alarm ?? healthOf(cluster, leaderlessTime(looks)))} />
      <Keys commit={own?.applied ?? 0} count={own?.keys ?? 0} onSignIn={onSignIn} />
      <div class="state">
        <Members looks={looks} selected={selected} onSelect={(node) => setSelection({ node })} />
        <figure>
          <Cluster picture={pictureOf(cluster)} selection={selection} differing={[]} onSelect={setSelection} />
        </figure>
        <Trend rates={commitRates(looks)} total={committed(cluster)} />
        <Leaders changes={cluster.leaders} />
      </div>
    </main>
  );
}
