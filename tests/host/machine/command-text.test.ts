/** Without a bundle, a command must not plainly read the clock or draw random values. */

import { expect, it, onTestFinished } from "vitest";
import { defineMachine, type Machine, MemoryNetwork, type ReplicaOptions, startReplica } from "../../../host/index.js";
import { findUnpinnedCommand } from "../../../host/machine/command-text.js";
import { simulate } from "../../../sim/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

/** A machine whose command has exactly this text. */
function machineWith(method: string): Machine {
  const commands = new Function(`return { ${method} }`)();
  return defineMachine({ name: "shop", initial: () => ({}), commands }) as Machine;
}

it.each([
  ["Date.now()", "context.now, or build a bundle"],
  ["new Date", "context.now"],
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is the source text of a command.
  ["`at ${new globalThis.Date().toISOString()}`", "context.now"],
  ["input.at ?? Date()", "context.now"],
  ['["//", Date /* the clock */ ["now"] ( )]', "context.now"],
  ["(() => { const { now } = Date; return now(); })()", "context.now"],
  ["performance.now()", "context.now. If"],
  ['new Intl.DateTimeFormat("en").format()', "context.now"],
  ["input.sort(() => Math.random() - 0.5)", "context.random()"],
  ["crypto.randomUUID()", "context.uuid()"],
  ["(0, node_crypto_1.randomBytes)(8)", "context.uuid() or context.random(). If"],
  ["randomInt(input)", "context.uuid()"],
  ["nanoid()", "context.uuid()"],
])("finds %s", (expression, remedy) => {
  for (const method of [`order(state, input) { return ${expression}; }`, `order: (state, input) => ${expression}`])
    expect(findUnpinnedCommand(machineWith(method))).toContain(`after a restart: use ${remedy}`);
});

it.each([
  "order: (state, input, context) => ulid(context.now)",
  "order: (state, input, { now }) => uuidv7({ msecs: now })",
  "order(state, input, context) { const { now: time, caller } = context; return ulid(time + caller.delay); }",
  "order: (state) => randomInt(state.players.length)",
  "order: ({ players }) => randomInt(players)",
  "order(state, input, context) { let size = [size]; return nanoid(size); }",
])("finds the draw in %s, whose arguments are no source of random values", (method) => {
  expect(findUnpinnedCommand(machineWith(method))).toContain("If it is your own deterministic function, rename it");
});

it.each([
  "order() { /* not Date.now() */ } // nor Math.random()\n",
  "order: () => ['Date.now()', \"randomUUID()\", `Math.random()`, /new Date()/]",
  "order: (state, input, { now, random }) => [new Date(now), Date.UTC(2030), Date.parse(input), random()]",
  "order: (state, Date) => [Date.now(), state.randomUUID(), myDate.now(), Math.max(1)]",
  "order: (state, input, context) => [randomInt(context, 6), randomInt(context.random, 6)]",
  "order: (state, input, { random }) => randomInt(random, 6)",
  "order: (state, input, context) => [randomInt(context.random(), 6), randomInt(() => context.random(), 6)]",
  "order: (state, input, { random }) => uuidv4({ rng: () => bytesOf(random) })",
  "order(state, input, { index }) { const dice = seeded(index); return [randomInt(dice, 6), dice.randomInt(6)]; }",
  "order: (state) => [randomInt(state, 6), nanoid(state)]",
  "order: () => log('ordered')",
  "order: Math.max.bind(Math)",
])("accepts %s", (method) => {
  expect(findUnpinnedCommand(machineWith(method))).toBeUndefined();
});

const logging = machineWith("order() { if (Date.now() < -1e18) console.log('early'); }");
const REFUSAL = 'command "order" of machine "shop" calls Date.now()';

it.each<[string, () => ReplicaOptions]>([
  ["a directory", () => ({ data: temporaryDirectory() })],
  ["peers", () => ({ id: 1, members: { 1: "a", 2: "b" }, network: new MemoryNetwork() })],
  ["development", () => ({ development: true })],
])("a replica with %s does not start", async (_, options) => {
  await expect(startReplica(logging, options())).rejects.toThrow(REFUSAL);
});

it.each([{}, { development: true, bundle: "dist/machine" }])("a replica with %j starts", async (options) => {
  const replica = await startReplica(logging, options);
  onTestFinished(() => replica.stop());
  await expect(replica.commands["order"]?.()).resolves.toBeUndefined();
});

it("simulate fails, although the read has no effect", async () => {
  const options = { runs: 1, generate: { order: () => undefined }, harmlessReads: ["Date.now() in order"] };
  await expect(simulate(logging, options)).rejects.toThrow(`no member would start: ${REFUSAL}`);
});

it("simulate finds a formatter that reads the clock", async () => {
  const format = new Intl.DateTimeFormat("en", { timeZone: "UTC" });
  const machine = defineMachine({ name: "days", initial: () => ({}), commands: { day: () => format.format() } });
  await expect(simulate(machine, { runs: 1, generate: { day: () => undefined } })).rejects.toThrow(
    "Intl.DateTimeFormat's format()",
  );
});
