/** Clusters with TLS: clients during the replacement of certificates, and the responses to unauthenticated clients. */

import { connect } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { keyFileOf } from "../../../host/cli/certs/certs-directory.js";
import { TestAuthority } from "../../host/transport/certificates.js";
import { clientOf, ServeCluster } from "../../support/processes/cluster.js";
import { eventually, runCli, STEADY } from "../../support/processes/harness.js";
import { HOST, HttpClient } from "../../support/processes/http-client.js";

/** ms between two requests of a writer: some fall into every moment, and the nodes have time for what is tested. */
const PAUSE_MS = 5;

/** The certificate that a node shows, by its fingerprint. */
function shownBy(port: number, certs: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: HOST, port, ...clientOf(certs) }, () => {
      resolve(socket.getPeerX509Certificate()?.fingerprint256);
      socket.destroy();
    });
    socket.on("error", reject);
  });
}

test("certificates are replaced under load, and no request fails", async () => {
  const authority = new TestAuthority();
  const certs = authority.directory;
  const cluster = await ServeCluster.start(3, [...STEADY, "--certs", certs]);
  const ports = cluster.ids.map((id) => cluster.port(id));
  const shown = () => Promise.all(ports.map((port) => shownBy(port, certs)));

  const outcomes = new Set<string>();
  let written = 0;
  let isOver = false;
  const write = async (writer: number) => {
    for (let n = 0; !isOver; n++) {
      // Over connections that stay, and over new ones.
      const http = n % 4 === 0 ? new HttpClient(clientOf(certs)) : cluster.http;
      const reply = await http.send(ports[n % 3] ?? 0, "PUT", `/v1/kv/${writer}`, `${n}`);
      if (http !== cluster.http) http.close();
      outcomes.add(reply.kind === "reply" ? `${reply.status}` : `${reply.kind}: ${reply.reason}`);
      written++;
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  };
  const writers = [1, 2, 3, 4].map(write);
  await eventually("some writes", () => (written > 100 ? true : undefined));
  const before = await shown();
  authority.renew();
  const replaced = async () => (await shown()).every((one, at) => one !== before[at]) || undefined;
  await eventually("all nodes to show their new certificates", replaced, { pause: 100 });
  const then = written;
  await eventually("more writes", () => (written > then + 100 ? true : undefined));
  isOver = true;
  await Promise.all(writers);
  expect([...outcomes]).toEqual(["200"]);

  // A node that has only the new ones is still one of them.
  await cluster.end(1, "SIGKILL");
  cluster.startNode(1);
  await cluster.settled();
});

test("files can be given one by one, to nodes and to commands", async () => {
  const authority = new TestAuthority();
  const flagsOf = (holder: number | string) => {
    const { ca, cert, key } = authority.files(holder);
    return ["--ca", ca, "--cert", cert, "--key", key];
  };
  const cluster = await ServeCluster.plan(1, flagsOf(1));
  cluster.startNode(1);
  const status = async (flags: readonly string[]) =>
    await runCli(["status", "--node", `${HOST}:${cluster.port(1)}`, ...flags]);
  await eventually("the node to lead", async () => ((await status(flagsOf("client"))).code === 0 ? true : undefined));
  expect((await status(["--ca", authority.files(1).ca])).stderr).toContain("(there is none): see metalraft certs");
  const strange = "its certificate is of an authority that --certs or --ca does not name";
  const others = ["--certs", new TestAuthority().directory, "--node", `${HOST}:${cluster.port(1)}`];
  for (const command of [["status"], ["put", "a", "1"]]) {
    expect((await runCli([...command, ...others])).stderr).toContain(strange);
  }
});

test("a command that speaks TLS with a node without certificates says so", async () => {
  const cluster = await ServeCluster.start(1);
  const flags = ["--certs", new TestAuthority().directory, "--node", `${HOST}:${cluster.port(1)}`];
  expect((await runCli(["put", "a", "1", ...flags])).stderr).toContain(
    "it refuses TLS, as nodes without certificates do",
  );
});

test("servers of a cluster with boards serve nobody without a certificate, either", async () => {
  const certs = new TestAuthority().directory;
  const flags = ["--transport", "udp", "--datagram-key", keyFileOf(certs), "--certs", certs];
  const cluster = await ServeCluster.start(2, flags);
  const stranger = new HttpClient({ ca: clientOf(certs).ca });
  onTestFinished(() => stranger.close());
  for (const id of cluster.ids) {
    const port = cluster.port(id);
    const statusOf = async (http: HttpClient, method: string, path: string) => {
      const reply = await http.send(port, method, path, method === "GET" ? undefined : "{}");
      return reply.kind === "reply" ? reply.status : reply.reason;
    };
    for (const [method, path] of [
      ["GET", "/v1/kv/a"],
      ["PUT", "/v1/kv/a"],
      ["GET", "/v1/status"],
      ["GET", "/metrics"],
      ["POST", "/v1/members"],
      ["POST", "/v1/transfer"],
    ] as const) {
      expect(await statusOf(stranger, method, path), `${method} ${path}`).toBe(401);
    }
    expect(await statusOf(stranger, "GET", "/healthz")).toBe(200);
    // One of the two passes it on to the other.
    expect(await statusOf(cluster.http, "PUT", "/v1/kv/a")).toBe(200);
    // Boards would not know the users.
    const reply = await cluster.http.send(port, "POST", "/v3/auth/user/add", '{"name":"root","password":"toor"}');
    expect(reply.kind === "reply" ? reply.body.toString() : reply.reason).toContain("made for boards");
  }
});
