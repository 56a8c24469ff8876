/**
 * The deployment files fit the program: alerts and panels ask for metrics that exist, and each alert says what to do.
 */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const read = (file: string) => readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");
const ALERTS = read("host/deploy/chart/files/alerts.yaml");
const DASHBOARD = read("host/deploy/chart/files/dashboard.json");

/** snake_case names in the source, however they are put together. */
function isKnown(metric: string, source: string): boolean {
  const [, group = "", field = ""] = /^metalraft_([a-z]+)_(.+?)(_total|_bucket|_count|_sum)?$/.exec(metric) ?? [];
  const camel = field.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
  if (source.includes(`"${metric}"`)) return true;
  return source.includes(`"metalraft_${group}_${field}`) || new RegExp(`^  ${camel}: "`, "m").test(source);
}

test("alerts and panels ask for metrics that a node has", () => {
  const source = read("host/port/metrics.ts") + read("host/replica-port/metrics.ts");
  const asked = new Set(`${ALERTS}${DASHBOARD}`.match(/metalraft_[a-z_]+/g));
  expect(asked.size).toBeGreaterThan(15);
  expect([...asked].filter((metric) => !isKnown(metric, source))).toEqual([]);
});

test("each alert has its entry in the manual, and a test of its rule", () => {
  const names = [...ALERTS.matchAll(/alert: (\w+)/g)].map(([, name]) => name);
  expect(names.length).toBeGreaterThanOrEqual(20);
  const manual = read("docs/reference/monitoring.md");
  const tests = read("host/deploy/alerts.test.yaml");
  expect(names.filter((name) => !manual.includes(`| ${name} |`) || !tests.includes(`alertname: ${name}`))).toEqual([]);
});

test("the dashboard's panels do not overlap, and have ids of their own", () => {
  const { panels } = JSON.parse(DASHBOARD) as {
    panels: { id: number; gridPos: { x: number; y: number; w: number; h: number } }[];
  };
  expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  const cells = panels.flatMap(({ gridPos: { h, w, x, y } }) =>
    Array.from({ length: h * w }, (_, i) => `${x + (i % w)},${y + Math.floor(i / w)}`),
  );
  expect(new Set(cells).size).toBe(cells.length);
});

test("manifests name the image by the version of the package, as the manual does", () => {
  const { version } = JSON.parse(read("package.json")) as { version: string };
  expect(read("host/deploy/chart/Chart.yaml")).toContain(`appVersion: ${version}\n`);
  expect(read("docs/guide/kubernetes.md")).toContain(`docker build -t metalraft:${version} `);
  // Without a version, machines would look for a newer image elsewhere.
  for (const job of ["campaign", "worlds"])
    expect(read(`host/deploy/${job}.yaml`)).toContain(`image: metalraft:${version}\n`);
});

test("the Dockerfile takes the platform from BuildKit, and needs none from the legacy builder", () => {
  const instructions = read("host/deploy/Dockerfile").replace(/^#.*/gm, "");
  // A default of the ARG would hide BuildKit's value: an image for arm64 would get the native checksums of x64.
  expect(instructions.match(/^ARG (BUILD|TARGET).*/gm)).toEqual(["ARG TARGETARCH"]);
  const uses = instructions.match(/\$\{?(BUILD|TARGET)[A-Z]+(:-)?/g) ?? [];
  expect(uses.length).toBeGreaterThan(0);
  expect(uses.filter((use) => !use.endsWith(":-"))).toEqual([]);
});

test("the Dockerfile spells out no platform, because Buildah 1.28 refuses one without a processor", () => {
  const dockerfile = read("host/deploy/Dockerfile");
  const fallbacks = [...dockerfile.matchAll(/^FROM --platform=\S+:-(\S+)\}/gm)].map(([, fallback]) => fallback);
  expect(fallbacks).toEqual(["$NATIVE", "$NATIVE"]);
  expect(dockerfile.slice(0, dockerfile.search(/^FROM/m))).toMatch(/^ARG NATIVE=linux$/m);
});
