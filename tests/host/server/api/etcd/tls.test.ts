/** etcd's API where everything speaks TLS: a node passes requests on to another. */

import { expect, onTestFinished, test } from "vitest";
import { CLIENT } from "../../../../../host/cli/certs/certs-directory.js";
import { GrpcClient } from "../../../../../host/server/api/etcd/grpc-client.js";
import { ClusterService, KVService } from "../../../../../host/server/api/etcd/messages.js";
import { checkNodeIdentity } from "../../../../../host/transport/tls/node-name.js";
import { eventually } from "../../../../support/processes/harness.js";
import { TestAuthority } from "../../../transport/certificates.js";
import { freeNodePorts, Nodes } from "../../service/nodes.js";
import { bytes } from "./served.js";

test("any node takes a write over TLS, and names the others with https", async () => {
  const authority = new TestAuthority();
  const members = await freeNodePorts(2);
  const nodes = new Nodes(members, { certs: authority.directory });
  for (const { id } of members) await nodes.start(id);
  const leader = await nodes.leader();
  const follower = members.find(({ id }) => id !== leader);
  const { context } = authority.credentials(CLIENT).current;
  const client = new GrpcClient(`https://127.0.0.1:${follower?.http}`, {
    secureContext: context,
    checkServerIdentity: checkNodeIdentity,
  });
  onTestFinished(() => client.close());
  const put = () => client.call(KVService, "Put", { key: bytes("a"), value: bytes("1") });
  const { header } = await eventually("the members to agree", () => put().catch(() => undefined));
  expect(header?.memberId).toBe(BigInt(follower?.id ?? 0));
  const listed = await client.call(ClusterService, "MemberList", {});
  expect(listed.members.flatMap(({ clientURLs }) => clientURLs)).toEqual(
    members.map(({ http }) => `https://127.0.0.1:${http}`),
  );
});
