import { defineMachine } from "metalraft";

export const PERIOD_MS = 1000;

export const cron = defineMachine({
  name: "cron",
  initial: () => ({ claimed: 0 }),
  commands: {
    /** Returns the present period, to its first caller only. Even two members that both believe to lead cannot both get it. */
    claim(state, _, { now }) {
      const period = Math.floor(now / PERIOD_MS);
      if (period <= state.claimed) return undefined;
      state.claimed = period;
      return period;
    },
  },
  queries: { claimed: (state) => state.claimed },
});
