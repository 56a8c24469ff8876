/**
 * A member's standing says what it may do now. Readiness, the leader's work, state transfers, `status` and the metrics all read this table.
 * guards.ts collects the reasons.
 */

/**
 *   wrong      its state must not be used
 *   copying    it replaces its state by a peer's
 *   stalled    a handler does not finish
 *   starting   it has not caught up since its start
 *   misfit     its code lacks a column, a command or a bundle
 *   behind     it applies the log seconds later than a majority does
 *
 * A member has the first standing that applies. A leader that hands over prefers the voter whose standing is latest in this list.
 */
export const STANDINGS = ["wrong", "copying", "stalled", "starting", "misfit", "behind", "sound"] as const;
export type StandingName = (typeof STANDINGS)[number];

export interface Rights {
  /** Whether the standing lets a member be ready. Its node may still not be, as without a leader. */
  readonly isReady: boolean;
  /** Whether a member in the leader's role does a leader's work: commands, timers, activations and `whileLeader`. */
  readonly leads: boolean;
  /** A leader hands over to a voter with this standing, or a better one. cluster/hand-over.ts limits that. */
  readonly handsOverTo: StandingName | undefined;
  /** The member's response to a peer that asks for its state. */
  readonly sendsState: "now" | "later" | "never";
}

// biome-ignore format: a table
export const RIGHTS: Readonly<Record<StandingName, Rights>> = {
  wrong:    { isReady: false, leads: false, handsOverTo: "stalled", sendsState: "never" },
  copying:  { isReady: false, leads: false, handsOverTo: "stalled", sendsState: "never" },
  stalled:  { isReady: false, leads: true,  handsOverTo: "sound",   sendsState: "later" },
  starting: { isReady: false, leads: true,  handsOverTo: undefined, sendsState: "now" },
  misfit:   { isReady: false, leads: true,  handsOverTo: undefined, sendsState: "now" },
  behind:   { isReady: false, leads: true,  handsOverTo: "sound",   sendsState: "now" },
  sound:    { isReady: true,  leads: true,  handsOverTo: undefined, sendsState: "now" },
};

export interface Standing extends Rights {
  readonly name: StandingName;
  /** Why the member has this standing, for the operator; undefined if it is sound. */
  readonly reason: string | undefined;
  /** Whether a leader may append commands. Behind a stalled command, further ones would only fill the log. */
  readonly appendsCommands: boolean;
}

/** For each standing, why it applies; undefined if it does not. */
export type Reasons = Readonly<Record<Exclude<StandingName, "sound">, string | undefined>>;

const SOUND: Standing = { name: "sound", reason: undefined, appendsCommands: true, ...RIGHTS.sound };

export function standingOf(reasons: Reasons, isCommandStalled: boolean): Standing {
  for (const name of STANDINGS) {
    const reason = name === "sound" ? undefined : reasons[name];
    if (reason !== undefined)
      return { name, reason, appendsCommands: RIGHTS[name].leads && !isCommandStalled, ...RIGHTS[name] };
  }
  return SOUND;
}
