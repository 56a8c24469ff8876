/** Builds explanations: the chain of events that led to a node's role, its vote, or its commit index. */

import { Role } from "../../../host/core/abi.js";
import type { Branch } from "../branch.js";
import { NodeBit, NodeColumn } from "../history.js";
import { describeMoment } from "../text/step-text.js";
import { whyCommitted } from "./commit.js";
import { campaign, whyFollows, whyLeads, whyVoted } from "./election.js";
import type { Cause, Explanation, Topic } from "./explanation.js";
import { Past } from "./past.js";

export function explain(branch: Branch, position: number, node: number, topic: Topic): Explanation {
  const past = new Past(branch);
  const get = (column: number) => past.get(node, position, column);
  if (topic === "commit" || typeof topic === "object") {
    const commit = get(NodeColumn.COMMIT);
    const entry = topic === "commit" ? commit : topic.entry;
    const causes = entry === 0 || entry > commit ? [] : whyCommitted(past, node, position, entry);
    return { question: `Why is entry ${entry} committed on node ${node}?`, causes };
  }
  if (topic === "vote") {
    const vote = get(NodeColumn.VOTE);
    const causes = vote === 0 ? [] : whyVoted(past, node, position);
    return { question: `Why did node ${node} vote for ${vote === node ? "itself" : `node ${vote}`}?`, causes };
  }
  return whyIs(past, position, node);
}

function whyIs(past: Past, position: number, node: number): Explanation {
  const role = past.get(node, position, NodeColumn.ROLE);
  if ((past.get(node, position, NodeColumn.BITS) & NodeBit.UP) === 0) {
    return { question: `Why is node ${node} down?`, causes: [sinceWhen(past, position, node)] };
  }
  if (role === Role.LEADER) return { question: `Why does node ${node} lead?`, causes: whyLeads(past, node, position) };
  if (role === Role.FOLLOWER)
    return { question: `Why does node ${node} follow?`, causes: whyFollows(past, node, position) };
  const causes = campaign(past, node, position);
  // One that still asks around has begun no term yet.
  const begun = role === Role.PRE_CANDIDATE ? causes.slice(0, 1) : causes;
  return { question: `Why does node ${node} campaign?`, causes: begun };
}

function sinceWhen(past: Past, position: number, node: number): Cause {
  const at = past.since(node, position, NodeColumn.BITS);
  return { position: at, text: `${describeMoment(past.history, at)}.` };
}
