/** The bank of the guide. Isolated members load this module. */

import * as v from "valibot";
import { defineMachine } from "../../../host/replica.js";

const account = v.picklist(["treasury", "ada", "bob"]);
const amount = v.pipe(v.number(), v.integer(), v.minValue(1));

export function bank(hasBug: boolean) {
  return defineMachine({
    name: "bank",
    initial: () => ({ accounts: new Map([["treasury", 1000]]) }),
    inputs: { transfer: v.object({ from: account, to: account, amount }), balance: account },
    commands: {
      transfer({ accounts }, { amount, from, to }) {
        const [source, target] = [accounts.get(from) ?? 0, accounts.get(to) ?? 0];
        if (source < amount) return false;
        accounts.set(from, source - amount);
        accounts.set(to, (hasBug ? target : (accounts.get(to) ?? 0)) + amount);
        return true;
      },
    },
    queries: { balance: ({ accounts }, name) => accounts.get(name) ?? 0 },
  });
}

export const machine = bank(false);
