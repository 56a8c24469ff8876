/** The React hook of docs/guide/applications.md. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { callHandler, defineMachine, startReplica } from "../../host/replica.js";
import { chromiumPath } from "../../host/tools/pictures/chromium.mjs";
import { RUNTIMES_DIRECTORY } from "../../host/tools/testing/runtimes.mjs";
import { snippet } from "../e2e/guide/snippets.js";
import { EXAMPLE_TIMEOUT, makeProject } from "../support/processes/example.js";
import { checkTypes } from "./programs.js";

const HOOK = snippet("applications", "function useLive");
const WAIT = { timeout: EXAMPLE_TIMEOUT / 3 };
const installed = (name: string) => join(RUNTIMES_DIRECTORY, "node_modules", name);

/** Its input is a new object at each render, and has no plain JSON form. */
const PAGE = `${HOOK}
  import { connect } from "metalraft/client";
  import { Component, StrictMode } from "react";
  import { createRoot } from "react-dom/client";
  const client = connect("/api", { timeout: 100 });
  const root = createRoot(document.querySelector("main"));
  function Task({ id }) {
    const text = id + ": " + useLive(client.watch.tasks, new Set([BigInt(id)]));
    rendered.add(text);
    return text;
  }
  class Boundary extends Component {
    state = {};
    static getDerivedStateFromError = ({ status }) => ({ status });
    render = () => (this.state.status ? "status " + this.state.status : this.props.children);
  }
  window.rendered = new Set();
  window.show = (id) => root.render(<StrictMode><Boundary><Task id={id} /></Boundary></StrictMode>);`;

const board = defineMachine({
  name: "board",
  initial: () => ({ label: "task" }),
  commands: { rename: (state, label: string) => void Object.assign(state, { label }) },
  queries: { tasks: ({ label }, ids: Set<bigint>) => `${label} ${[...ids]}` },
});

it("under StrictMode, awaits a late result, shows none of an earlier input, and reports an expired login", async () => {
  const resolveDir = makeProject({ react: installed("react"), "react-dom": installed("react-dom") });
  const stdin = { contents: PAGE, loader: "tsx", resolveDir } as const;
  const { outputFiles } = buildSync({ stdin, bundle: true, jsx: "automatic", write: false });
  const replica = await startReplica(board);
  onTestFinished(() => replica.stop());
  const handler = callHandler(replica, { calls: true, prefix: "/api", authorize: () => true });
  let isLoggedIn = true;
  let calls = 0;
  const server = createServer((request, response) => {
    if (request.method === "POST" && calls++ === 0) response.writeHead(503, { "retry-after": "1" }).end();
    else if (isLoggedIn) handler.node(request, response, () => response.end("<!doctype html><main></main>"));
    else response.writeHead(401).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, WAIT);
  await page.addScriptTag({ content: outputFiles[0]?.text ?? "" });

  for (const id of [1, 2]) {
    await page.evaluate(`show(${id})`);
    await page.getByText(`task ${id}`).waitFor(WAIT);
  }
  await replica.commands.rename("job");
  await page.getByText("job 2").waitFor(WAIT);
  expect(await page.evaluate("[...rendered]")).toEqual([
    "1: undefined",
    "1: task 1",
    "2: undefined",
    "2: task 2",
    "2: job 2",
  ]);
  isLoggedIn = false;
  server.closeAllConnections();
  await page.getByText("status 401").waitFor(WAIT);
});

it("takes its types from the machine", { timeout: EXAMPLE_TIMEOUT }, async () => {
  const cwd = makeProject({ react: installed("react"), "@types/react": installed("@types/react") });
  const component = `
    import { connect } from "metalraft/client";
    type Row = (state: { rows: string[][] }, at: number) => string[];
    const client = connect<{ commands: {}; queries: { row: Row; count(state: unknown): number } }>("/api");
    export const useSeats = (): string[] | undefined => useLive(client.watch.row, 1);
    export const useCount = (): number | undefined => useLive(client.watch.count, undefined);
    // @ts-expect-error
    export const useWrongInput = () => useLive(client.watch.row, "A");
    // @ts-expect-error
    export const useWrongResult = (): string | undefined => useLive(client.watch.count, undefined);`;
  expect(await checkTypes(cwd, { "hook.ts": HOOK + component })).toBe("");
});
