/** The properties of the specification, for bounded searches and for the check of a run. */

/** Of every state. */
export const INVARIANTS = [
  "ElectionSafety",
  "LogMatching",
  "LeaderCompleteness",
  "StateMachineSafety",
  "OneChangeAtATime",
  "BeliefsAreTrue",
  "SnapshotsAreCommitted",
];
/** Of every step. */
export const PROPERTIES = ["CommittedStays", "TermsRise", "VotesStay", "CommitsAreDurable"];
