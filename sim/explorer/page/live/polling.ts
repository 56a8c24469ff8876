/** Polls the cluster's state from the node that serves the page, once a second while the page is visible. */

import { useEffect, useState } from "preact/hooks";
import * as v from "#included/valibot";
import { sentence } from "../../../../host/base/usage-error.js";
import { CLUSTER_PATH, type ClusterBody, clusterSchema } from "../../../../host/server/cluster/cluster-body.js";
import { ask, describeError, Refused } from "./node.js";

const INTERVAL = 1000;
/** The number of samples that are kept for computing rates. */
const MAX_LOOKS = 61;

/** A sample of the cluster's state, with its time in ms of the page's clock. */
export interface Look {
  readonly at: number;
  readonly cluster: ClusterBody;
}

export interface Polled {
  /** The recent samples of the cluster's state, latest last. */
  readonly looks: readonly Look[];
  /** Why the last poll failed; null if it succeeded. */
  readonly problem: string | null;
  /** Whether the poll failed because the node reaches no majority. `problem` is the node's error then. */
  readonly lacksQuorum: boolean;
  /** The error of a node that serves only users. It is not asked again until somebody signs in. */
  readonly denial: string | null;
}

const NOTHING: Polled = { looks: [], problem: null, lacksQuorum: false, denial: null };

async function look(): Promise<Look> {
  const body = await ask(CLUSTER_PATH.slice(1));
  return { at: performance.now(), cluster: v.parse(clusterSchema, body) };
}

/** The user who has signed in, with the number of the attempt. */
export interface User {
  readonly name: string | null;
  readonly attempt: number;
}
export const NOBODY: User = { name: null, attempt: 0 };

export function useCluster({ attempt }: User): Polled {
  const [polled, setPolled] = useState(NOTHING);
  useEffect(() => {
    let timer = 0;
    let isOver = false;
    const go = async () => {
      try {
        const latest = document.hidden ? null : await look();
        if (isOver) return;
        if (latest !== null) {
          setPolled(({ looks }) => ({ ...NOTHING, looks: [...looks, latest].slice(-MAX_LOOKS) }));
        }
      } catch (error) {
        if (isOver) return;
        if (error instanceof Refused && error.asksForUser) {
          setPolled({ ...NOTHING, denial: error.message });
          return;
        }
        const lacksQuorum = error instanceof Refused && error.reason === "no leader";
        const problem = lacksQuorum ? error.message : sentence(`This page has lost its node: ${describeError(error)}`);
        setPolled(({ looks }) => ({ ...NOTHING, looks, problem, lacksQuorum }));
      }
      timer = window.setTimeout(() => void go(), INTERVAL);
    };
    void go();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [attempt]);
  return polled;
}
