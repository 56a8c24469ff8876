/** A trace in a file repeats the run that has written it. */

import { join } from "node:path";
import { expect, it } from "vitest";
import { drawHostSwarm, formatHostTrace, parseHostTrace, recordHostRun } from "../../../sim/host-world/index.js";
import { drawReplicaSwarm } from "../../../sim/host-world/ledger/settings.js";
import { drawServerSwarm } from "../../../sim/host-world/servers/swarm.js";
import { hostSettings } from "../../../sim/host-world/settings.js";
import { writeHostTrace } from "../../../sim/host-world/trace.js";
import { runProcess, temporaryDirectory } from "../../support/processes/harness.js";

const HEADER = { core: "0".repeat(64), exact: true, digest: "0".repeat(16), rule: null, end: { steps: 0, at: 0 } };

it.each([
  ["nodes", drawHostSwarm],
  ["replicas", drawReplicaSwarm],
  ["servers", drawServerSwarm],
])("it keeps every setting of %s", (_, draw) => {
  for (let seed = 1; seed <= 20; seed++) {
    const { sabotage: _code, ...settings } = hostSettings(draw(seed));
    const text = formatHostTrace({ ...HEADER, injections: [], settings });
    expect(JSON.parse(formatHostTrace(parseHostTrace(text, "trace")))).toEqual(JSON.parse(text));
  }
});

it("the bundled command repeats a run of replicas that the modules have recorded", async () => {
  const file = join(temporaryDirectory(), "replicas.trace");
  const { trace } = await recordHostRun({ ...drawReplicaSwarm(4), steps: 500 });
  writeHostTrace(file, trace);
  expect(await runProcess(["sim", "--host", "--trace", file])).toMatchObject({ code: 0 });
});
