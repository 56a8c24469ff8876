/**
 * The yardstick for `simulate`: the loop that a user could write with fast-check. It has small pools of values, ids from earlier results,
 * a database in memory and cached statements. It checks only the invariant, and does not shrink.
 */

import { toJsonSchema } from "@valibot/to-json-schema";
import fc from "fast-check";
import type { GenericSchema } from "valibot";
import type { JsonSchema } from "../../../sim/simulate/inputs/json-schema.js";
import { type Database, openDatabase, type Subject } from "./bugs/define.js";

type Fields = Record<string, unknown>;

interface Step {
  readonly name: string;
  readonly input: Fields;
  readonly caller: Fields;
  readonly pick: number;
  readonly wait: number;
}

function arbitraryOf(schema: JsonSchema): fc.Arbitrary<unknown> {
  const { format, maximum: max = 0, minimum: min = 0, properties = {}, required = [], type } = schema;
  if (type === "string")
    return fc.constantFrom(...["a", "b", "c"].map((word) => word + (format ? "@example.com" : "")));
  if (type === "integer")
    return fc.oneof({ weight: 4, arbitrary: fc.integer({ min, max: min + 4 }) }, fc.integer({ min, max }));
  const fields = Object.entries(properties).map(([key, field]) => [key, arbitraryOf(field)]);
  return fc.record<Fields, string>(Object.fromEntries(fields), { requiredKeys: [...required] });
}

function openCached(): Database {
  const db = openDatabase(":memory:");
  const [prepare, cache] = [db.prepare.bind(db), new Map()];
  db.prepare = (sql) => cache.get(sql) ?? cache.set(sql, prepare(sql)).get(sql);
  return db;
}

/** @returns the number of commands until the invariant broke; undefined if it held */
function play({ holds, machine }: Subject, steps: readonly Step[]): number | undefined {
  const db = machine.isDurable === true ? openCached() : undefined;
  const state = machine.initial?.(db);
  const results: [string, unknown][] = [];
  let now = Date.UTC(2030, 0);
  const broken = steps.findIndex(({ caller, input: drawn, name, pick, wait }, at) => {
    const input = { ...drawn };
    for (const [place, key] of Object.keys(input).entries()) {
      const known = results.filter(
        ([other]) => other === key || (key.endsWith("Id") && key !== "userId" && other === "id"),
      );
      if (known.length > 0 && pick % 8 > 0)
        input[key] = known.at(-1 - ((pick >> (3 + 2 * place)) % Math.min(4, known.length)))?.[1];
    }
    now += wait;
    db?.prepare("BEGIN").run();
    try {
      const context = { index: at + 2, now, caller, random: () => 1 / (at + 2) };
      results.push(
        ...Object.entries(
          Object(Reflect.apply(machine.commands[name] as () => unknown, undefined, [state, input, context])),
        ),
      );
      db?.prepare("COMMIT").run();
    } catch {
      db?.prepare("ROLLBACK").run();
    }
    return !holds(state);
  });
  db?.close();
  return broken < 0 ? undefined : broken + 1;
}

export function plainLoop(subject: Subject, isOver: () => boolean): { isFound: boolean; commands: number } {
  const of = (schema: unknown) =>
    arbitraryOf(toJsonSchema(schema as GenericSchema) as JsonSchema) as fc.Arbitrary<Fields>;
  const calls = Object.entries(subject.machine.inputs ?? {}).map(([name, schema]) =>
    fc.record({
      name: fc.constant(name),
      input: of(schema),
      caller: of(subject.machine.caller),
      pick: fc.nat(),
      wait: fc.constantFrom(0, 0, 0, 0, 0, 1000, 1000, 60_000, 60_000, 3_600_000),
    }),
  );
  const runs = fc.array(fc.oneof(...calls), { maxLength: 200, size: "max" });
  let commands = 0;
  for (let seed = 1; !isOver(); seed++)
    for (const steps of fc.sample(runs, { seed, numRuns: 10 })) {
      const broken = play(subject, steps);
      commands += broken ?? steps.length;
      if (broken !== undefined) return { isFound: true, commands };
    }
  return { isFound: false, commands };
}
