/** Each rule of the simulator in one sentence: the invariant, and the consequence of breaking it. */

export const RULES: Readonly<Record<string, string>> = {
  "acknowledged matches":
    "What a follower acknowledges to a leader must be the leader's own log, or entries would be counted that are others.",
  "append order": "A log grows at its end, without a gap.",
  "apply order":
    "Every node applies the same commands in the same order, each once, or their states would drift apart.",
  "bounded memory": "A node keeps no more for others than its plan has room for.",
  chunks: "The pieces of a snapshot are put together in order, and all of one leader.",
  "commit quorum":
    "An entry is committed once a majority has it on disk. Here a leader committed one that a crash could still take back.",
  compaction: "A node throws away only what its snapshot covers.",
  "core invariants": "The core checks its own memory after every call, and found something that cannot be.",
  "durable before sent": "A node may promise only what is on its disk, or a crash would make it break its word.",
  electability: "As long as a majority is there, somebody can be elected.",
  "election safety": "There is at most one leader in a term, or two would give different orders.",
  "flush order": "What goes to the disk goes first, and messages that speak of it later.",
  "leader append-only": "A leader never removes entries of its own log.",
  "leader completeness": "Whatever is committed is in the log of every later leader, or it would be lost.",
  linearizability: "All answers that clients got fit one order of their requests, as if there were only one server.",
  "linearizable reads": "A read sees everything that was committed before it was asked for.",
  liveness: "Once nothing goes wrong any more, the cluster recovers: somebody leads, and answers.",
  "log matching": "Two logs that hold an entry of the same index and term are the same up to there.",
  loyalty: "Who has just heard from a leader helps nobody else to replace it.",
  "malformed messages are refused": "What is damaged, or of another version, changes nothing.",
  "messages are taken": "A sound message of a member is never refused.",
  monotonic: "Terms, and what is committed and applied, never go back.",
  "one vote a term": "A node votes for one candidate in a term, or two could have a majority.",
  "only failed effects stop a node": "A node stops by itself only when its disk or its state machine has failed it.",
  "pre-vote": "Nobody begins a new term before a majority has said that it would vote.",
  "read-back": "A node reads from its disk what it has written there.",
  "reads are taken": "A read is answered, put off, or refused for a reason that is known.",
  "removed leaders leave": "A leader that is no longer a member steps down once that is committed.",
  sessions: "A client's command is applied once, however often it is sent.",
  "snapshots agree": "Snapshots of the same index hold the same state.",
  "state machine safety": "What one node holds to be committed, no other ever has otherwise.",
  "state machines converge": "Once all is delivered, all members hold the same state.",
  termination: "Every call of the core comes to an end.",
  "the core never traps": "Whatever comes from outside, the core answers it.",
  "voter changes": "Voters change one at a time, or by way of both sets, or two majorities could decide differently.",
  witnesses: "A witness keeps terms, and never the commands themselves.",
};

/** A rule in one sentence. */
export function sentenceOf(rule: string): string {
  return RULES[rule] ?? "A rule of the simulator was broken.";
}
