/** The default ports of a local cluster. */

import { Server } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { allInterfaces } from "../../../../host/cli/process/ports.js";

afterEach(() => {
  vi.restoreAllMocks();
});

test("on a system without IPv6, all interfaces are those of IPv4", async () => {
  vi.spyOn(Server.prototype, "listen").mockImplementation(function (this: Server) {
    process.nextTick(() => this.emit("error", new Error("listen EAFNOSUPPORT: address family not supported")));
    return this;
  });
  expect(await allInterfaces()).toBe("0.0.0.0");
});
