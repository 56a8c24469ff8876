/** An API server of Kubernetes whose store is a cluster of three nodes that speaks TLS. */

import { expect, test } from "vitest";
import { TestAuthority } from "../../host/transport/certificates.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { ControlPlane } from "./control-plane.js";

test("Kubernetes keeps its objects in a cluster with TLS, whichever node leads", async () => {
  const authority = new TestAuthority();
  const cluster = await ServeCluster.start(3, ["--certs", authority.directory]);
  const urls = cluster.ids.map((id) => `https://${HOST}:${cluster.port(id)}`);
  const plane = await ControlPlane.start({ urls, files: authority.files("client") });
  const read = async () => (await plane.kubectl("get", "configmap", "kept", "-o", "jsonpath={.data.value}")).stdout;

  await plane.kubectl("create", "configmap", "kept", "--from-literal=value=1");
  expect(await read()).toBe("1");
  const leader = await cluster.leader();
  await cluster.end(leader, "SIGKILL");
  await eventually("a change without that leader", () => {
    const changed = plane.kubectl("patch", "configmap", "kept", "-p", '{"data":{"value":"2"}}');
    return changed.then(
      () => true,
      () => undefined,
    );
  });
  expect(await read()).toBe("2");
  const other = cluster.ids.find((id) => id !== leader) ?? 0;
  const key = encodeURIComponent("/registry/configmaps/default/kept");
  expect(await cluster.http.send(cluster.port(other), "GET", `/v1/kv/${key}`)).toMatchObject({ status: 200 });
});
