import { defineMachine } from "metalraft";

export interface Transfer {
  from: string;
  to: string;
  amount: number;
}

export const bank = defineMachine({
  name: "bank",
  initial: () => ({ accounts: new Map([["treasury", 1000]]) }),
  commands: {
    transfer(state, { from, to, amount }: Transfer, context) {
      const balance = state.accounts.get(from) ?? 0;
      if (!Number.isInteger(amount) || amount < 0 || balance < amount) return { ok: false };
      state.accounts.set(from, balance - amount);
      state.accounts.set(to, (state.accounts.get(to) ?? 0) + amount);
      return { ok: true, at: context.now };
    },
  },
  queries: { balance: (state, name: string) => state.accounts.get(name) ?? 0 },
});
