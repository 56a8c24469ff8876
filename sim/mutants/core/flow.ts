/** Mutants of flow control: how much a leader keeps in flight, so that links are full and heartbeats get through. */

import type { Mutant } from "../mutant.js";

const CREDIT = "assembly/raft/credit.ts";
const OUTBOX = "assembly/raft/outbox.ts";
const SNAPSHOT = "assembly/raft/snapshot.ts";

export const FLOW_MUTANTS: readonly Mutant[] = [
  {
    name: "full-window-on-a-slow-line",
    rule: "No more is in flight to a follower than its link carries in time.",
    file: CREDIT,
    text: "(flight <= MIN_CREDIT) | (flight + bytes <= peer.credit)",
    instead: "true",
  },
  {
    name: "line-that-became-slow-not-noticed",
    rule: "Late acknowledgements lower the credit.",
    file: CREDIT,
    text: "const isLate = took > target;",
    instead: "const isLate = false;",
  },
  {
    name: "latency-taken-for-lack-of-bandwidth",
    rule: "The time within which a message must be acknowledged follows the link's round trip.",
    file: CREDIT,
    text: "const wanted = timeout / 4 + 2 * lone - latency;",
    instead: "const wanted = timeout / 4;",
  },
  {
    name: "credit-never-grows",
    rule: "Punctual acknowledgements raise the credit.",
    file: CREDIT,
    text: "peer.capacity = max(capacity, isLate ? MIN_CREDIT : peer.capacity);",
    instead: "peer.capacity = MIN_CREDIT;",
  },
  {
    name: "unused-credit-kept",
    rule: "An empty link gets no more at once than fits its queue.",
    file: CREDIT,
    text: "if (peer.credit > kept + peer.messageBytes) peer.credit = kept;",
    instead: "",
  },
  {
    name: "round-trip-never-measured-again",
    rule: "A link whose messages are delayed drains now and then, so that a longer round trip is noticed.",
    file: CREDIT,
    text: "inflightBytes) & (peer.untilDrain != 0);",
    instead: "inflightBytes);",
  },
  {
    name: "shared-append-ignores-credit",
    rule: "An Append that was made for a fast follower goes to a slow one only if it fits that one's credit.",
    file: OUTBOX,
    text: "(bytes <= messageLimit(peer))",
    instead: "(bytes <= planOf(n).maxMessage)",
  },
  {
    name: "long-chunk-on-a-slow-line",
    rule: "A chunk is no longer than what the link carries in time.",
    file: SNAPSHOT,
    text: "peer.chunkLost != 0 ? peer.credit : peer.messageBytes",
    instead: "u32.MAX_VALUE",
  },
  {
    name: "one-chunk-per-round-trip",
    rule: "Several chunks are in flight on a long link.",
    file: SNAPSHOT,
    text: " | (peer.latency == 0));",
    instead: " | true);",
  },
];
