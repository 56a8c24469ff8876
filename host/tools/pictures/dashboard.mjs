/**
 * Takes the picture of the dashboard in docs/guide/operations.md: a Prometheus watches three nodes that serve clients and lose
 * their leader, and what its responses look like in the dashboard's panels is drawn. Needs `prometheus` on the PATH.
 */

import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { progress, ROOT } from "../process.mjs";
import { drawDashboard } from "./dashboard-picture.mjs";

/** @import { ChildProcess } from "node:child_process" */
/** @import { Panel, Series } from "./dashboard-picture.mjs" */

const DASHBOARD = "host/deploy/chart/files/dashboard.json";
const PICTURE = "docs/pictures/dashboard.svg";
const HOST = "127.0.0.1";
const NODES = [1, 2, 3];
/** Ports that hardly anybody uses. */
const [RAFT, HTTP, PROMETHEUS] = [28_200, 28_100, 28_300];
/** Seconds from the start: the leader is killed, it is started again, and the picture ends. */
const TIMES = { killed: 50, back: 75, end: 110 };
const CLIENTS = 8;
const STEP = 1;

/** Processes that end with this one. @type {Set<ChildProcess>} */
const running = new Set();

/**
 * @param {string} program
 * @param {readonly string[]} args
 */
function start(program, args) {
  const child = spawn(program, args, { cwd: ROOT, stdio: ["ignore", "ignore", "ignore"] });
  running.add(child);
  child.once("error", (error) => progress(`${program} could not be started: ${error.message}`));
  child.once("exit", () => running.delete(child));
  return child;
}

/**
 * @param {string} directory
 * @param {number} id
 */
function startNode(directory, id) {
  const members = NODES.flatMap((one) => ["--member", `${one}=${HOST}:${RAFT + one},http=${HOST}:${HTTP + one}`]);
  const args = ["--id", `${id}`, "--cluster", "picture", "--data", join(directory, `node-${id}`)];
  return start(process.execPath, ["dist/host/cli/main.js", "serve", ...args, ...members]);
}

/** @param {number} seconds */
const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/**
 * Writes and reads at one node, and at the next when that does not answer.
 * @param {{ isOver: boolean }} time
 * @param {number} client
 */
async function serveClient(time, client) {
  let at = client;
  for (let i = 0; !time.isOver; i++) {
    const url = `http://${HOST}:${HTTP + (NODES[at % NODES.length] ?? 1)}/v1/kv/${client}-${i % 500}`;
    const request = i % 3 === 0 ? {} : { method: "PUT", body: "x".repeat(200) };
    try {
      await (await fetch(url, request)).text();
    } catch {
      at += 1;
    }
    await pause(0.005);
  }
}

/** The node that leads, as one of them says. */
async function leader() {
  for (;;) {
    for (const id of NODES) {
      const reply = await fetch(`http://${HOST}:${HTTP + id}/v1/status`).catch(() => undefined);
      /** @type {{ leader?: number }} */
      const status = reply?.ok ? await reply.json() : {};
      if (status.leader) return status.leader;
    }
    await pause(0.2);
  }
}

/**
 * Prometheus' responses to a panel's queries.
 * @param {Panel} panel
 * @param {number} from
 * @param {number} to
 */
async function ask(panel, from, to) {
  /** @type {Series[]} */
  const series = [];
  for (const { expr, legendFormat } of panel.targets ?? []) {
    const query = expr
      .replaceAll("$namespace", "demo")
      .replaceAll("$job", "metalraft")
      .replaceAll("$__rate_interval", "5s");
    const asked = new URLSearchParams({ query, start: `${from}`, end: `${to}`, step: `${STEP}` });
    const reply = await fetch(`http://${HOST}:${PROMETHEUS}/api/v1/query_range?${asked}`);
    /** @type {{ data?: { result: { metric: Record<string, string>, values: [number, string][] }[] } }} */
    const { data } = await reply.json();
    if (data === undefined) throw new Error(`Prometheus refuses the query of "${panel.title}": ${query}`);
    for (const { metric, values } of data.result) {
      const name = legendFormat.replace(
        /\{\{(\w+)\}\}/g,
        (/** @type {string} */ _, /** @type {string} */ label) => metric[label] ?? "",
      );
      series.push({ name, points: values.map(([time, value]) => [time - from, Number(value)]) });
    }
  }
  return series;
}

export async function takeDashboardPicture() {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-dashboard-"));
  const time = { isOver: false };
  try {
    const nodes = new Map(NODES.map((id) => [id, startNode(directory, id)]));
    const targets = NODES.map(
      (id) => `{ targets: ["${HOST}:${HTTP + id}"], labels: { namespace: demo, instance: node-${id} } }`,
    );
    const config = join(directory, "prometheus.yaml");
    writeFileSync(
      config,
      `global: { scrape_interval: ${STEP}s }
scrape_configs:
  - job_name: metalraft
    static_configs: [${targets}]
`,
    );
    const args = [`--web.listen-address=${HOST}:${PROMETHEUS}`, `--storage.tsdb.path=${join(directory, "prometheus")}`];
    start("prometheus", [`--config.file=${config}`, ...args]);
    await leader();
    const from = Date.now() / 1000;
    const clients = Array.from({ length: CLIENTS }, (_, client) => serveClient(time, client));
    await pause(TIMES.killed);
    const lost = await leader();
    progress(`killing node ${lost}, which leads`);
    nodes.get(lost)?.kill("SIGKILL");
    await pause(TIMES.back - TIMES.killed);
    startNode(directory, lost);
    await pause(TIMES.end - TIMES.back);
    time.isOver = true;
    await Promise.all(clients);

    /** @type {{ panels: Panel[] }} */
    const { panels } = JSON.parse(readFileSync(join(ROOT, DASHBOARD), "utf8"));
    /** @type {Map<Panel, Series[]>} */
    const responses = new Map();
    for (const panel of panels) responses.set(panel, await ask(panel, from, from + TIMES.end));
    writeFileSync(join(ROOT, PICTURE), drawDashboard(responses, TIMES.end));
    progress(`wrote ${PICTURE}`);
  } finally {
    time.isOver = true;
    const ended = [...running].map((child) => new Promise((resolve) => child.once("exit", resolve)));
    for (const child of running) child.kill("SIGKILL");
    await Promise.all(ended);
    await rm(directory, { recursive: true, force: true });
  }
}
