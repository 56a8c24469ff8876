/** What the chart renders is valid for a real API server, with each kind of settings. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { ControlPlane } from "./control-plane.js";

const CHART = fileURLToPath(new URL("../../../host/deploy/chart", import.meta.url));

const SETS: Readonly<Record<string, object>> = {
  "without TLS": { insecure: true },
  "one node, to try it": {
    insecure: true,
    replicas: 1,
    storage: { size: "1Gi", whenDeleted: "Delete" },
    resources: {},
  },
  "TLS by cert-manager, watched by the Prometheus operator": {
    tls: { issuer: { kind: "ClusterIssuer", name: "authority" } },
    monitoring: { serviceMonitor: true, alerts: true, dashboard: true, interval: "30s" },
  },
  "five nodes in zones, with certificates, backups and a state to begin with": {
    replicas: 5,
    cluster: "orders",
    antiAffinity: "hard",
    priorityClassName: "system-cluster-critical",
    tls: { secret: "orders-tls" },
    auth: { secret: "orders-root" },
    backup: { schedule: "0 3 * * *", claim: "backups", keep: 7 },
    restore: { bucket: "backups", file: "first.backup" },
    s3: { secret: "bucket", region: "eu-central-1" },
    topologySpreadConstraints: [
      { maxSkew: 1, topologyKey: "topology.kubernetes.io/zone", whenUnsatisfiable: "ScheduleAnyway" },
    ],
  },
  "on OpenShift, with passwords over TLS and a state from a claim": {
    podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
    tls: { issuer: { name: "authority" }, dnsNames: ["store.example.org"], anonymousClients: true },
    env: [{ name: "OTEL_EXPORTER_OTLP_HEADERS", valueFrom: { secretKeyRef: { name: "otel", key: "headers" } } }],
    envFrom: [{ configMapRef: { name: "settings" } }],
    monitoring: { serviceMonitor: true, alerts: true, labels: { release: "prometheus" } },
    podLabels: { floor: 2 },
    zoneSpread: "none",
    restore: { claim: "backups", file: "first.backup" },
  },
  "an image of one's own, on chosen machines, reachable from outside": {
    tls: { clusterSecret: "own-secret" },
    auth: { secret: "own-root" },
    backup: { schedule: "@daily", claim: "backups" },
    image: { repository: "registry.test/metalraft", tag: "1", pullPolicy: "Always" },
    imagePullSecrets: [{ name: "registry" }],
    nodeSelector: { disk: "fast", local: true },
    podAnnotations: { team: "storage", floor: 2 },
    tolerations: [{ key: "dedicated", operator: "Exists" }],
    service: { type: "LoadBalancer", port: 443 },
    networkPolicy: { from: [{ namespaceSelector: {} }] },
    extraArgs: ["--election-timeout", "2000"],
    tracing: { otlp: "http://collector:4318", ratio: 0.1 },
  },
};

/** Kinds of other projects, as far as the chart needs them to be known. */
const FOREIGN = [
  { group: "monitoring.coreos.com", version: "v1", kind: "ServiceMonitor", plural: "servicemonitors" },
  { group: "monitoring.coreos.com", version: "v1", kind: "PrometheusRule", plural: "prometheusrules" },
  { group: "cert-manager.io", version: "v1", kind: "Certificate", plural: "certificates" },
];

function definition({ group, kind, plural, version }: (typeof FOREIGN)[number]): object {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, plural, singular: kind.toLowerCase() },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  };
}

test("an API server takes the chart with every set of values, and Helm refuses values that make no sense", async () => {
  const plane = await ControlPlane.start();
  const write = (name: string, content: string) => {
    const file = join(plane.directory, name);
    writeFileSync(file, content);
    return file;
  };
  const definitions = { apiVersion: "v1", kind: "List", items: FOREIGN.map(definition) };
  await plane.kubectl("create", "-f", write("definitions.json", JSON.stringify(definitions)));
  const names = FOREIGN.map(({ group, plural }) => `crd/${plural}.${group}`);
  await plane.kubectl("wait", "--for=condition=Established", ...names);

  await plane.kubectl(
    "create",
    "--dry-run=server",
    "--validate=strict",
    "-f",
    join(CHART, "../eks/storage-class.yaml"),
  );
  const files = Object.entries(SETS).map(([set, values], at) => [
    set,
    write(`values-${at}.json`, JSON.stringify(values)),
  ]);
  for (const [set, file = ""] of [...files, ["on EKS", join(CHART, "../eks/values.yaml")]]) {
    await plane.helm("lint", "--strict", CHART, "--values", file);
    const { stdout } = await plane.helm("template", "demo", CHART, "--values", file);
    // Without a policy, Kubernetes pulls the tag `latest` even if the image was loaded into the cluster.
    expect(stdout, set).not.toMatch(/image: ".*metalraft:.*"\n(?! +imagePullPolicy:)/);
    const rendered = write("rendered.yaml", stdout);
    const applied = await plane.kubectl("create", "--dry-run=server", "--validate=strict", "-f", rendered);
    expect(applied.stdout, set).toContain("statefulset.apps/demo-metalraft created (server dry run)");
    expect(applied.stderr, set).toBe("");
  }

  const template = (...args: string[]) => plane.helm("template", "demo", CHART, "--set", "insecure=true", ...args);
  await expect(plane.helm("template", "demo", CHART)).rejects.toThrow("set insecure=true");
  expect((await template()).stdout).toContain("METALRAFT_INSECURE");
  const halfway = "tls.clusterSecret=own-secret,tls.mode=dial";
  await expect(plane.helm("template", "demo", CHART, "--set", halfway)).rejects.toThrow("set insecure=true");
  expect((await template("--set", halfway)).stdout).toMatch(/--tls-mode\s+- dial.*METALRAFT_SECRET/s);

  const refused = template("--set", "replica=3");
  await expect(refused).rejects.toThrow(/replica/);
  const claimless = template("--set", "backup.schedule=@daily");
  await expect(claimless).rejects.toThrow("give backup.claim or backup.bucket");
  const nameless = template("--set", "restore.claim=backups");
  await expect(nameless).rejects.toThrow("restore.file is missing");
  const crowded = template("--set", "replicas=10");
  await expect(crowded).rejects.toThrow(/replicas/);
  const long = plane.helm("template", "a".repeat(50), CHART, "--set", "insecure=true", "--namespace", "n".repeat(60));
  await expect(long).rejects.toThrow("too long together for the addresses of the pods");
});
