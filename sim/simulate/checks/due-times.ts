/** Only the leader evaluates `due`, so members never disagree about it. But a timer in local time would move with the leadership. */

import { dueTime } from "../../../host/machine/due.js";
import type { Machine, MaybePromise } from "../../../host/machine/machine.js";
import { CallEnvironment, isSetting, OTHER_MEMBERS, type Read, type Variation } from "../environment/environment.js";
import { enterFor } from "../environment/invoke.js";
import { andThen } from "../maybe-async.js";
import { blame } from "./cause.js";
import type { Finding } from "./finding.js";

type Checked = MaybePromise<Finding | undefined>;

/** Checks that each timer has the same time in all zones and locales. */
export function checkDueTimes({ alike }: Variation, code: Machine, state: unknown, now: number): Checked {
  const check = (name: string, due: object): Checked => {
    const evaluate = (member: number, variation: Variation) => {
      const environment = new CallEnvironment(variation, { member, caller: `due.${name}`, now, seed: 0 });
      const evaluated = enterFor(code, due)(environment, () => dueTime(code, name, state));
      return andThen(evaluated, (time) => ({ time, reads: environment.reads }));
    };
    return andThen(evaluate(1, { alike }), (first) => {
      const settings = new Set(first.reads.map(({ aspect }) => aspect).filter(isSetting));
      return findFirst([...settings], (setting) => {
        const varies = ({ aspect }: Read) => aspect === setting;
        return findFirst(OTHER_MEMBERS, (member) =>
          andThen(evaluate(member, { alike, varies }), ({ reads, time }) => {
            const read = time === first.time ? undefined : reads.find(varies);
            const text = `\n  due: ${showTime(first.time)} on member 1, ${showTime(time)} on member ${member}`;
            return read && blame(read, { text });
          }),
        );
      });
    });
  };
  return findFirst(Object.entries(code.due ?? {}), ([name, due]) => due && check(name, due));
}

function findFirst<Item>(items: readonly Item[], check: (item: Item) => Checked): Checked {
  return items.reduce<Checked>((earlier, item) => andThen(earlier, (found) => found ?? check(item)), undefined);
}

function showTime(time: number | undefined): string {
  return new Date(time ?? Number.NaN).toJSON() ?? String(time);
}
