/** Random scripts of all steps but `inject` never accuse the correct core. SCENARIO_SEEDS sets their number. */

import { expect, it } from "vitest";
import { ConfigurationFlag, MemberRole } from "../../../host/core/abi.js";
import { type MemberRow, membersOf } from "../../../sim/base/messages.js";
import { Random } from "../../../sim/base/random.js";
import { Scenario } from "../../../sim/core-world/scenario.js";
import { FailingEffect } from "../../../sim/core-world/sim-node.js";
import { V8Core } from "../../../sim/engines/v8-core.js";

const SEEDS = Number(process.env["SCENARIO_SEEDS"] ?? 200);
const { VOTER, OUTGOING, LEARNER, WITNESS, PROMOTE } = MemberRole;
/** The errors of a step that is impossible at the moment. The script goes on after them. */
const IMPOSSIBLE =
  /^node \d (is (already )?down|is running|has no|was not|cannot take|answers x)|is in flight|not hold$|is not held|^rounds needs|^batch flushes/;
const MISTAKE = /^leases need clocks|both a witness and|the given logs/;

function drawScenario(core: V8Core, random: Random) {
  const ids = [1, 2, 3, 4, 5].slice(0, random.between(3, 5));
  const any = () => random.pick(ids);
  const witness = random.between(2, 7);
  const member = (id: number, roles = random.pick([VOTER, VOTER, VOTER, LEARNER, LEARNER | PROMOTE])) => ({
    id,
    roles: roles | (id === witness || (id > 1 && random.oneIn(50)) ? WITNESS : 0),
  });
  const members = [member(1, VOTER), ...ids.slice(1, random.between(2, 6)).map((id) => member(id))];
  const logs = random.oneIn(4) ? [[], [1], [1, 1], [1, 2], [1, 1, 3]] : [[]];
  const c = new Scenario(core, {
    nodes: ids.map((id) => (id > members.length ? { isStranger: random.oneIn(2) } : { terms: random.pick(logs) })),
    members,
    slowDisks: random.oneIn(2),
    capacity: { windowEntries: 16, leaseDrift: random.pick([0, 100, 100]), quiesceRounds: random.pick([0, 0, 3]) },
  });
  const leader = () => random.pick([any(), ...ids.flatMap((id) => (c.node(id).leads ? [id, id, id] : []))]);
  const link = (): [number, number] => {
    const { from, to } = random.pick([random.pick(c.world.network.links), ...c.world.network.inFlight()]);
    return [from, to];
  };
  const change = (id = leader(), changed = any()): Parameters<Scenario["reconfigure"]> => {
    const now = membersOf(c.node(id).core.configuration());
    const others = now.filter((other) => other.id !== changed);
    if (random.oneIn(2)) return [id, random.oneIn(3) ? others : [...others, member(changed)]];
    const outgoing = ({ id, roles }: MemberRow) =>
      member(id, roles & VOTER ? OUTGOING | random.pick([0, VOTER]) : VOTER);
    return [id, now.map(outgoing), ConfigurationFlag.JOINT | ConfigurationFlag.AUTO_LEAVE];
  };
  const inputs = [
    () => c.expire(any()),
    () => c.heartbeat(leader()),
    () => c.propose(leader(), "x"),
    () => c.read(leader(), random.pick(["index", "lease", "lease"] as const)),
    () => c.deliver(...link()),
    () => c.deliverAt(...link(), random.below(3)),
    () => c.deliverOnly(...link(), "APPEND"),
    () => c.durable(any(), random.below(3)),
    () => c[random.pick(["reconfigure", "forceReconfigure"] as const)](...change()),
    () => c[random.pick(["snapshot", "snapshot", "tell", "install"] as const)](leader()),
    () => c.transfer(leader(), random.below(6)),
    () => c.unreachable(...link()),
  ];
  const faults = [
    () => c.isolate(leader()),
    () => c[random.pick(["mute", "drop", "holdLink"] as const)](...link()),
    () => c.duplicate(...link(), " t"),
    () => c.crash(any(), random.below(3)),
    () => c.fail(any(), random.pick(Object.values(FailingEffect))),
    () => Object.assign(c, { latency: random.below(3), bandwidth: random.pick([100, Infinity]) }),
  ];
  const steps: (() => unknown)[] = [
    ...inputs,
    () => random.pick(faults)(),
    () => random.pick(faults)(),
    () => c.batch(leader(), () => [1, 2, 3].map(() => random.pick(steps)())),
    () => c.elect(any()),
    (old = leader()) => {
      c.isolate(old);
      for (const id of ids) if (id !== old) c.advance(id, 200);
      c.expire(any());
      c.deliverAll();
      c.read(old, "lease");
    },
    () => c.forgetLeaders(),
    () => c.advance(any(), random.below(300)),
    () => c.live(random.below(60), any()),
    () => c.commit(leader(), "x"),
    (id = leader()) => {
      c.commit(id, ..."x".repeat(17));
      c.snapshot(id);
    },
    () => c.rounds(leader(), 2),
    () => c.deliverAll(),
    () => c.deliverAmong(...link()),
    () => c.deliverUntil(() => c.inFlight().length < 2),
    () => c.heal(),
    () => c.releaseLink(...link()),
    () => c.restart(any()),
  ];
  // Each script leaves some steps out, so that their absence is tested too.
  return { cluster: c, steps: steps.filter(() => !random.oneIn(4)) };
}

it("no script accuses the correct core", { timeout: 600_000 }, () => {
  const failures: string[] = [];
  const reached = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const { cluster, steps } = drawScenario(new V8Core(), random);
    for (let i = 0; i < 200; i++) {
      try {
        random.pick(steps)();
      } catch (error) {
        const { message, name } = error as Error;
        if (name === "Error" && IMPOSSIBLE.test(message)) continue;
        if (!MISTAKE.test(message)) failures.push(`seed ${seed}: ${message.split("\n")[0]}`);
        if (message.startsWith("leases")) reached.add("stale read");
        break;
      }
    }
    for (const word of cluster.diagram().match(/CHUNK OK|HOLLOW|CONFIGURATION|by lease/g) ?? []) reached.add(word);
  }
  expect(failures).toEqual([]);
  expect([...reached].sort()).toEqual(["CHUNK OK", "CONFIGURATION", "HOLLOW", "by lease", "stale read"]);
});
