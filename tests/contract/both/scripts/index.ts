/** All scripts, by subject. */

import type { Script } from "../script.js";
import { combinations } from "./combinations.js";
import { election } from "./election.js";
import { joint } from "./joint.js";
import { membership } from "./membership.js";
import { quiescence } from "./quiescence.js";
import { reads } from "./reads.js";
import { replication } from "./replication.js";
import { restart } from "./restart.js";
import { sessions } from "./sessions.js";
import { snapshots } from "./snapshots.js";
import { transfer } from "./transfer.js";
import { witnesses } from "./witness.js";

export const SCRIPTS: Readonly<Record<string, readonly Script[]>> = {
  election,
  replication,
  restart,
  snapshots,
  membership,
  joint,
  transfer,
  reads,
  witnesses,
  quiescence,
  sessions,
  combinations,
};
