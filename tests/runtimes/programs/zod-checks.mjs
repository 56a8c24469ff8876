// @ts-nocheck: its packages are installed only for the test.
/** Calls a replica with seeded schemas of zod, whose checks pass, refuse or throw, at once or later. It prints the kinds of outcomes. */

import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { defineMachine, startReplica } from "metalraft";
import { z as z4 } from "zod";
import { z as z3 } from "zod/v3";

const SCHEMAS = 400;
const CALLS = 8;
const DEPTH = 3;

let seed = 1;
function pick(items) {
  seed = (seed * 48271) % 0x7fffffff;
  return items[seed % items.length];
}

/** The verdict of each check in the present call, and the verdicts that it may have. */
let [verdicts, choices] = [new Map(), []];
/** Whether the present call has reached a union, which ignores the errors of options that it does not need. */
let hasUnion = false;
const DOWN = new Error("down");

function syncCheck() {
  return function check() {
    if (!verdicts.has(check)) verdicts.set(check, pick(choices));
    if (verdicts.get(check) === "throw") throw DOWN;
    return verdicts.get(check) === "pass";
  };
}

function anyCheck() {
  const check = syncCheck();
  return pick([check, async () => check(), () => setImmediate().then(check)]);
}

/** @returns a function that builds the schema, and an input of its shape */
function generate(z, depth) {
  if (depth === 0) return withChecks([() => z.string(), "x"]);
  const [[a, x], [b, y]] = [generate(z, depth - 1), generate(z, depth - 1)];
  const [check, keyChecks] = [anyCheck(), { x: syncCheck(), y: syncCheck() }];
  const key = () => z.string().refine((name) => keyChecks[name]?.());
  const lateObject = () => z.object(Object.defineProperty({}, "x", { get: a, enumerable: true }));
  return withChecks(
    pick([
      [() => z.object({ x: a(), y: b() }), { x, y }],
      [() => z.object({ x: a() }).catchall(b()), { x, y }],
      [() => z.object({ x: a() }).and(z.object({ y: b() })), { x, y }],
      [() => z.discriminatedUnion("is", [z.object({ is: z.literal(1), x: a() })]), { is: 1, x }],
      [lateObject, { x }],
      [() => z.array(a()), [x, x]],
      [() => z.tuple([a(), b()]), [x, y]],
      [() => z.record(key(), a()), { x, y: x }],
      [() => z.map(key(), a()), new Map(Object.entries({ x, y: x }))],
      [
        () =>
          z
            .any()
            .refine(() => (hasUnion = true))
            .pipe(z.union([a(), b()])),
        x,
      ],
      [() => z.lazy(a), x],
      [() => a().optional(), x],
      [() => a().transform(check).pipe(z.literal(true)), x],
      [() => z.any().refine(check).pipe(a()), x],
    ]),
  );
}

function withChecks([build, input]) {
  const checks = Array.from({ length: pick([0, 0, 1, 2]) }, anyCheck);
  return [() => checks.reduce((schema, check) => schema.refine(check), build()), input];
}

for (const z of [z4, z3]) {
  const cases = Array.from({ length: SCHEMAS }, () => generate(z, DEPTH));
  const byName = (make) => Object.fromEntries(cases.map(([build], at) => [`q${at}`, make(build)]));
  const [inputs, queries] = [byName((build) => build()), byName(() => () => "result")];
  const machine = defineMachine({ name: "m", initial: () => ({}), inputs, commands: { none() {} }, queries });
  const replica = await startReplica(machine, { onNotice() {} });
  const seen = new Set();
  for (const [at, [, input]] of cases.entries()) {
    for (let call = 0; call < CALLS; call++) {
      [verdicts, choices] = [new Map(), call === 0 ? ["pass"] : ["throw", "refuse", ...Array(call).fill("pass")]];
      hasUnion = false;
      const outcome = await replica.queries[`q${at}`](input).catch((error) => error);
      const found = [...verdicts.values()];
      const isDown = outcome.cause === DOWN || outcome.issues?.[0].message === "down";
      const verdict = isDown ? "throw" : { InputError: "refuse", result: "pass" }[outcome.name ?? outcome];
      const mayPass = hasUnion || found.every((each) => each === "pass");
      assert(verdict === "pass" ? mayPass : found.includes(verdict), `q${at}: ${found} gave ${outcome}`);
      seen.add(outcome.name ?? outcome);
      // The other checks of this call run to their end.
      for (let turn = 0; turn < 30; turn++) await setImmediate();
    }
  }
  console.log([...seen].sort().join(" "));
  await replica.stop();
}

// The application's own call inside a check settles, although zod drops that check.
for (const z of [z4, z3]) {
  const [user, own] = [z.string().refine(() => Promise.reject(DOWN)), []];
  const nested = z.string().refine((text) => own[own.push(user.parseAsync(text).catch((error) => error)) - 1]);
  const inputs = { add: z.tuple([nested, user]) };
  const machine = defineMachine({ name: "m", initial: () => ({}), inputs, commands: { add() {} } });
  const replica = await startReplica(machine, { onNotice() {} });
  await assert.rejects(replica.commands.add(["a", "b"]));
  await replica.stop();
  assert.throws(() => nested.parse("a"));
  assert.deepEqual(await Promise.all(own), [DOWN, DOWN]);
}

// A synchronous schema stays as it was. Plain functions that return promises are safe from the first call on.
{
  const name = z4.string().refine((text) => text !== "");
  const [slow, failing] = [() => setImmediate(true), () => Promise.reject(DOWN)];
  const inputs = { add: z4.object({ name }), look: z4.string().refine(slow).refine(failing) };
  const functions = () => [inputs.add._zod.run, name._zod.run, name._zod.def.checks[0]._zod.def.fn];
  // zod replaces some of its own functions at the first parse.
  inputs.add.parse({ name: "ada" });
  const before = functions();
  const machine = defineMachine({ name: "m", initial: () => ({}), inputs, commands: { add() {}, look() {} } });
  const replica = await startReplica(machine, { onNotice() {} });
  await assert.rejects(replica.commands.add({ name: "" }));
  await replica.commands.add({ name: "ada" });
  assert.deepEqual(functions(), before);
  await assert.rejects(replica.commands.look("ada"), { cause: DOWN });
  await replica.stop();
}
