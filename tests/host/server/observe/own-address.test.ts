/** The warning of a node whose members have a wrong address for it. */

import { expect, test } from "vitest";
import { socketTransport } from "../../../../host/client/node-transport.js";
import { OwnAddressMonitor, type OwnAddressOptions } from "../../../../host/server/observe/monitors/own-address.js";
import { formatCluster } from "../../../../host/transport/tcp/hello.js";
import { HOST, startService } from "../api/v1/http-fixture.js";

const at = (host: string, port: number) => ({ host, port });
/** A port at which nobody answers. */
const GONE = `${HOST}:1`;

/** What is told after so many looks, each with the address that the configuration then has. */
async function told(
  configured: readonly (string | undefined)[],
  own: Partial<Pick<OwnAddressOptions, "listen" | "http">> = {},
): Promise<string[]> {
  const lines: string[] = [];
  let now: string | undefined;
  const watch = new OwnAddressMonitor({
    adminTransport: socketTransport(),
    id: 3,
    cluster: formatCluster(0xabcn),
    listen: at(HOST, 8213),
    http: at(HOST, 8113),
    ...own,
    configured: () => now,
    onWrong: (address, command) => lines.push(`${address}: ${command}`),
  });
  for (const address of configured) {
    now = address;
    await watch.look();
  }
  return lines;
}

test("a node that was started elsewhere names the command that tells the members, once", async () => {
  const before = `${HOST}:8203,http=${GONE}`;
  const command = `metalraft add 3=${HOST}:8213,http=${HOST}:8113 --node ${HOST}:8113`;
  expect(await told([before, before, before])).toEqual([`${before}: ${command}`]);
  const half = `${HOST}:8203,http=${HOST}:8113`;
  expect(await told([half, half])).toEqual([`${half}: ${command}`]);
  const open = { listen: at("0.0.0.0", 8213), http: at("::", 8113) };
  expect(await told([before, before], open)).toEqual([`${before}: ${command}`]);
});

test("a change that is on its way is none to tell of", async () => {
  const [before, after] = [`${HOST}:8203,http=${GONE}`, `${HOST}:8213,http=${HOST}:8113`];
  expect(await told([undefined, undefined, before, after, after])).toEqual([]);
});

test("addresses may differ where names and networks are translated", async () => {
  const names = "node-3:8213,http=node-3:8113";
  expect(await told([names, names])).toEqual([]);
  const open = { listen: at("::", 8213), http: at("0.0.0.0", 8113) };
  const outside = "192.0.2.3:8213,http=192.0.2.3:8113";
  expect(await told([outside, outside], open)).toEqual([]);
  const [self, other] = [await startService({ id: 3 }), await startService({ id: 4 })];
  const translated = `${HOST}:1,http=${HOST}:${self.port}`;
  expect(await told([translated, translated])).toEqual([]);
  const taken = `${HOST}:1,http=${HOST}:${other.port}`;
  expect(await told([taken, taken])).toHaveLength(1);
});
