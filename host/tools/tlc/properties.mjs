/** The properties of the specification, for bounded searches and for the check of a run. */

/** The properties that hold in every state. */
export const INVARIANTS = [
  "ElectionSafety",
  "LogMatching",
  "LeaderCompleteness",
  "StateMachineSafety",
  "OneChangeAtATime",
  "BeliefsAreTrue",
  "SnapshotsAreCommitted",
];
/** The properties that hold for every step. */
export const PROPERTIES = ["CommittedStays", "TermsRise", "VotesStay", "CommitsAreDurable"];
