/** The routes that the explorer uses: its page, and the state of the whole cluster. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import * as v from "#included/valibot";
import { PageFiles } from "../../../../../host/server/api/v1/page-files.js";
import { pageRoutes } from "../../../../../host/server/api/v1/page-routes.js";
import { clusterSchema } from "../../../../../host/server/cluster/cluster-body.js";
import { HOST, startService } from "./http-fixture.js";

/** The files of a page, in a temporary directory. */
function filesWith(contents: Readonly<Record<string, string>>): PageFiles {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-page-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "assets"));
  for (const [name, text] of Object.entries(contents)) writeFileSync(join(directory, name), text);
  return new PageFiles([new URL("missing/", pathToFileURL(`${directory}/`)), pathToFileURL(`${directory}/`)]);
}

test("the page is at /, says that a node serves it, and may only talk to that node", async () => {
  const files = filesWith({ "index.html": "<head></head>", "assets/a-1.js": "run()", "assets/notes.txt": "x" });
  const { url } = await startService({ routes: pageRoutes(files) });
  const page = await fetch(`${url}/`);
  expect(await page.text()).toBe('<head><meta name="metalraft-node" content="yes" /></head>');
  expect(page.headers.get("content-security-policy")).toContain("connect-src 'self'");
  const script = await fetch(`${url}/assets/a-1.js`);
  expect([script.headers.get("content-type"), await script.text()]).toEqual([
    "text/javascript; charset=utf-8",
    "run()",
  ]);
  for (const path of ["assets/notes.txt", "assets/..%2findex.html", "assets/", "index.html"]) {
    expect((await fetch(`${url}/${path}`)).status, path).toBe(404);
  }
});

test("without a built page / says how to build it, and without the explorer there is no such resource", async () => {
  const { url } = await startService({ routes: pageRoutes(filesWith({})) });
  const missing = await fetch(`${url}/`);
  expect([missing.status, await missing.text()]).toEqual([404, expect.stringContaining("npm run explorer")]);
  const { url: plain } = await startService();
  expect(await (await fetch(`${plain}/`)).json()).toMatchObject({ error: "not found" });
});

test("one node tells how all are, which of them are silent, and who has led", async () => {
  const other = await startService({ id: 2 });
  const members = [
    { id: 1, raft: `${HOST}:1`, http: `${HOST}:2` },
    { id: 2, raft: `${HOST}:1`, http: `${HOST}:${other.port}` },
    { id: 3, raft: `${HOST}:1`, http: `${HOST}:${other.port}` },
    { id: 4, raft: `${HOST}:1`, http: undefined },
  ];
  const { node, service, url } = await startService({ id: 1, members });
  for (const leader of [0, 2, 2]) {
    node.leader = leader;
    service.leaderChanged();
  }
  const cluster = v.parse(clusterSchema, await (await fetch(`${url}/v1/cluster`)).json());
  expect(cluster.members.map(({ id, problem, status }) => [id, status?.id ?? null, problem])).toEqual([
    [1, 1, null],
    [2, 2, null],
    [3, null, "node 2 answers there"],
    [4, null, "its HTTP address is not known"],
  ]);
  expect(cluster.leaders.map(({ leader }) => leader)).toEqual([2, 0]);
});
