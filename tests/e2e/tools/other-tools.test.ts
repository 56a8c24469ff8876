/** The other rows of the manual's table of tools, and the values of well-known packages as inputs. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { RUNTIMES_DIRECTORY } from "../../../host/tools/testing/runtimes.mjs";
import { withPackedPackage } from "./project.js";
import { isForCi, ROWS, RUNS } from "./table.js";

const createProject = withPackedPackage();

it.for(ROWS.filter((row) => !isForCi(row)))("the application runs under $tool", async ({ settings, tool }) => {
  expect(RUNS).toHaveProperty([tool]);
  await RUNS[tool]?.(createProject(), settings);
});

it("Fastify's objects are inputs, and the refusal of a dayjs or MobX object says what to pass", async () => {
  const project = createProject();
  project.write({
    "main.js": `import dayjs from "dayjs";
      import fastify from "${pathToFileURL(join(RUNTIMES_DIRECTORY, "node_modules/fastify/fastify.js"))}";
      import { defineMachine, startReplica } from "metalraft/replica";
      import { observable, toJS } from "mobx";
      const echo = defineMachine({ name: "echo", initial: () => ({}), commands: { echo: (_, input) => input } });
      const replica = await startReplica(echo);
      const app = fastify().get("/:id", ({ params, query }) => replica.commands.echo([params, query]));
      console.log((await app.inject("/7?sort=up")).body);
      const [day, object, map] = [dayjs(0), observable({ a: 1 }), observable(new Map())];
      for (const input of [day, object, map]) await replica.commands.echo(input).catch((e) => console.log(e.message));
      await replica.commands.echo([day.toDate(), toJS(object), toJS(map)]);
      await replica.stop();`,
  });
  expect((await project.run(["main.js"])).trimEnd().split("\n")).toEqual([
    '[{"id":"7"},{"sort":"up"}]',
    expect.stringMatching(/Pass value\.toDate\(\) instead$/),
    expect.stringMatching(/Pass MobX's toJS\(value\) instead$/),
    expect.stringMatching(/Pass MobX's toJS\(value\) instead$/),
  ]);
});
