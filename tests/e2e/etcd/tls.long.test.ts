/** A cluster that speaks TLS alone, as `etcdctl` and `openssl` see it. */

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { makeCertificates } from "../../../host/cli/certs/certs-directory.js";
import { TestAuthority } from "../../host/transport/certificates.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { runProgram } from "./programs.js";

/** A bound on hanging, in ms. */
const TIMEOUT_MS = 120_000;

test("etcdctl and openssl speak TLS with a cluster, and the certificate says who asks", {
  timeout: TIMEOUT_MS,
}, async () => {
  const authority = new TestAuthority();
  makeCertificates(authority.directory, { nodes: [], clients: ["root", "ann"], days: 1 });
  const cluster = await ServeCluster.start(3, ["--certs", authority.directory]);
  await eventually("a leader", async () => {
    const asked = cluster.ids.map((id) => cluster.http.send(cluster.port(id), "GET", "/health"));
    const responses = await Promise.all(asked);
    return responses.every((response) => response.kind === "reply" && response.status === 200) ? true : undefined;
  });
  const endpoints = cluster.ids.map((id) => `https://${HOST}:${cluster.port(id)}`).join();
  const env = { ETCDCTL_API: "3", ETCDCTL_ENDPOINTS: endpoints, ETCDCTL_CACERT: authority.files("client").ca };
  const etcdctl = (holder: string, ...args: string[]) => {
    const { cert, key } = authority.files(holder);
    return runProgram("etcdctl", ["--cert", cert, "--key", key, ...args], { env });
  };

  expect(await etcdctl("client", "put", "a", "1")).toBe("OK\n");
  expect(await etcdctl("client", "get", "a", "--print-value-only")).toBe("1\n");
  expect((await etcdctl("client", "endpoint", "health", "-w", "json")).match(/"health":true/g)).toHaveLength(3);
  await expect(runProgram("etcdctl", ["--command-timeout", "1s", "get", "a"], { env })).rejects.toThrow();

  // Users without a password are known by their certificate.
  await etcdctl("client", "user", "add", "root", "--no-password");
  await etcdctl("client", "user", "add", "ann", "--no-password");
  expect(await etcdctl("client", "auth", "enable")).toBe("Authentication Enabled\n");
  await expect(etcdctl("ann", "get", "a")).rejects.toThrow("etcdserver: permission denied");
  expect(await etcdctl("root", "get", "a", "--print-value-only")).toBe("1\n");

  const { ca, cert, key } = authority.files("root");
  /** What a node answers to a request over one version of TLS. */
  const ask = (version: string, ...more: string[]) => {
    const to = ["-connect", `${HOST}:${cluster.port(1)}`, "-CAfile", ca, "-verify_return_error", "-brief", "-ign_eof"];
    const input = "GET /v1/kv/a HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n";
    const { stderr, stdout } = spawnSync("openssl", ["s_client", ...to, version, ...more], { input, encoding: "utf8" });
    return `${stderr}${stdout}`;
  };
  const asRoot = ["-cert", cert, "-key", key];
  for (const [flag, version] of [
    ["-tls1_3", "TLSv1.3"],
    ["-tls1_2", "TLSv1.2"],
  ] as const) {
    const response = ask(flag, ...asRoot);
    expect(response).toContain(`Protocol version: ${version}\n`);
    expect(response).toContain("Verification: OK\n");
    expect(response).toMatch(/HTTP\/1\.1 200 OK[\s\S]*\r\n\r\n1$/);
    expect(ask(flag)).toContain("HTTP/1.1 401 Unauthorized");
  }
  // An older client gets no connection.
  expect(ask("-tls1_1", "-cipher", "DEFAULT@SECLEVEL=0", ...asRoot)).not.toContain("HTTP/1.1");
});
