/** The guide's recipes for Next.js and SvelteKit, in development and in a production build, with their pages in Chromium. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { chromium } from "playwright-core";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../host/client/replica/index.js";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { ROOT } from "../../support/processes/example.js";
import { runProcess } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { snippet } from "../guide/snippets.js";
import { installed, Project } from "./project.js";

const WAIT = { timeout: 150_000 };
const MACHINE = `${snippet("applications", 'name: "seats"').split("const replica")[0]}export { seats };`;
const [NEXT, VITE] = [installed("next/dist/bin/next"), installed("vite/bin/vite.js")];

/** The blocks whose first line is a comment with one of these file names. */
const printed = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [name, snippet("frameworks", ` ${name}`)]));

const FRAMEWORKS = [
  {
    name: "Next.js",
    library: "lib",
    dev: [NEXT, "dev", "--hostname", "127.0.0.1", "--port"],
    build: [NEXT, "build"],
    production: [NEXT, "start", "--hostname", "127.0.0.1"],
    files: {
      ...printed("lib/backend.js", "app/api/v1/[...call]/route.js", "instrumentation.js", "app/page.js"),
      "printed.mjs": snippet("frameworks", "next.config.mjs"),
      // The packages lie above the project, and the check for upgrades would use the network.
      "next.config.mjs": `import printed from "./printed.mjs";
        export default { ...printed, turbopack: { root: ${JSON.stringify(ROOT)} }, experimental: { agentUpgrade: false } };`,
      "app/layout.js": `"use client";
        import { connect } from "metalraft/client";
        ${transformSync(snippet("applications", "function useLive").replace("export ", ""), { loader: "ts" }).code}
        const client = connect("/api");
        export default function Layout({ children }) {
          return <html><body>{children}<p>Your seats: {useLive(client.watch.mine)?.join(", ")}</p></body></html>;
        }`,
    },
  },
  {
    name: "SvelteKit",
    library: "src/lib/server",
    dev: [VITE, "dev", "--host", "127.0.0.1", "--port"],
    build: [VITE, "build"],
    production: ["build"],
    files: {
      ...printed("src/lib/server/backend.js", "src/hooks.server.js"),
      ...printed("src/routes/api/v1/[...call]/+server.js", "src/routes/+page.svelte"),
      "vite.config.js": `import adapter from "@sveltejs/adapter-node";
        import { sveltekit } from "@sveltejs/kit/vite";
        export default { plugins: [sveltekit({ adapter: adapter() })], server: { fs: { allow: [".."] } } };`,
      "src/app.html": "<!doctype html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body>",
      "src/routes/+layout.server.js": `import { replica } from "../lib/server/backend.js";
        export const load = async () => ({ taken: await replica.queries.taken() });`,
      "src/routes/+layout.svelte": `<script>const { children, data } = $props();</script>
        <p>Taken: {data.taken.join(", ")}</p>{@render children()}`,
    },
  },
];

/** Opens the page as Ada, and holds a seat. */
async function visit({ port }: Project) {
  const url = `http://127.0.0.1:${port}`;
  const client = connect(`${url}/api`, { headers: { cookie: "session=ada" }, ...WAIT });
  onTestFinished(() => client.close());
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.context().addCookies([{ name: "session", value: "ada", url }]);
  const hold = (seat: string) => client.commands["hold"]?.({ seat });
  const shows = (text: string) => page.getByText(text).waitFor(WAIT);
  const render = async () => (await fetch(url)).text();
  await vi.waitFor(render, WAIT);
  const anonymous = { method: "POST", headers: { "content-type": "application/json" } };
  expect((await fetch(`${url}/api/v1/queries/mine`, anonymous)).status).toBe(401);
  await hold("A1");
  await page.goto(url, WAIT);
  await shows("Taken: A1");
  await shows("Your seats: A1");
  return { hold, render, shows };
}

describe.each(FRAMEWORKS)("$name", ({ build, dev, files, library, production }) => {
  async function create(): Promise<Project> {
    const project = new Project(await freePort());
    for (const [name, text] of Object.entries(files)) project.write(name, text);
    project.write(`${library}/machine.js`, MACHINE);
    project.write(`${library}/login.js`, "export const userOf = async (session) => session;");
    return project;
  }

  it("runs each edit of the machine in development, and keeps the data", async () => {
    const project = await create();
    project.start([...dev, `${project.port}`]);
    const { hold, render, shows } = await visit(project);
    for (const edit of ["first", "second", "third"]) {
      project.write(`${library}/machine.js`, MACHINE.replace("...sold]", `...sold, "${edit} edit"]`));
      await expect.poll(render, WAIT).toContain(`${edit} edit`);
      await hold(edit);
    }
    expect(project.output).not.toContain("in use");
    await shows("Your seats: A1, first, second, third");
  });

  it("builds without a replica, starts one before the first request, and restarts under an open page", async () => {
    const project = await create();
    const hasData = () => existsSync(join(project.directory, "data"));
    const start = () => project.start(production, { NEXT_MANUAL_SIG_HANDLE: "true" });
    const bundle = snippet("frameworks", `metalraft bundle ${library}/`).trim().split(" ").slice(2);
    expect(await runProcess(bundle, { cwd: project.directory })).toMatchObject({ code: 0 });
    expect([await project.start(build).status, hasData()]).toEqual([0, false]);
    const server = start();
    await vi.waitUntil(hasData, WAIT);
    const { hold, shows } = await visit(project);
    expect(await server.stop()).toBe(0);
    start();
    await hold("A2");
    await shows("Your seats: A1, A2");
  });
});
