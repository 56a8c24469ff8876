/** A command stays with the user who called it, although the client's login changes before a retry. */

import * as v from "valibot";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect, type Fetch, NotAppliedError } from "../../../../host/client/replica/index.js";
import { callHandler, defineMachine, startReplica } from "../../../../host/index.js";

const shop = defineMachine({
  name: "shop",
  // It drops the token's serial number.
  caller: v.object({ user: v.string() }),
  initial: () => ({ sales: [] as string[] }),
  commands: { buy: ({ sales }, item: string, { caller }) => sales.push(`${caller?.user}: ${item}`) },
  queries: { sales: ({ sales }) => sales },
});

describe.each(["a page", "a server"])("in %s", (place) => {
  /** A client behind a proxy. Its tokens look like "ada 1". */
  async function start(attemptTimeout?: number) {
    const replica = await startReplica(shop);
    const site = {
      token: "ada 1",
      expired: new Set<string>(),
      proxy: "up" as "up" | "down" | "loses a reply, and the token expires",
      requests: 0,
    };
    const handler = callHandler(replica, {
      calls: true,
      authorize({ headers }) {
        const token = headers.get("token") ?? "";
        const [user = "", serial] = token.split(" ");
        return site.expired.has(token) ? undefined : { user, serial };
      },
    });
    const fetch: Fetch = async (url, init) => {
      const { proxy } = site;
      site.requests++;
      if (proxy === "down") return new Response(null, { status: 502 });
      const response = await handler(new Request(url, init));
      if (proxy === "up") return response;
      Object.assign(site, { proxy: "down" }).expired.add(site.token);
      return new Response(null, { status: 502 });
    };
    const headers = () => {
      if (site.token === "") throw new Error("offline");
      return site.token === "stuck" ? new Promise<never>(() => {}) : { token: site.token };
    };
    if (place === "a page") vi.stubGlobal("document", {}).stubGlobal("process", { ...process, versions: {} });
    const client = connect<typeof shop>("http://shop.example", { attemptTimeout, fetch, headers });
    vi.unstubAllGlobals();
    onTestFinished(() => {
      client.close();
      return replica.stop();
    });
    /** Buys during an outage, at whose end the client has this token. Resolves with the results or the errors. */
    const buyWhile = async (proxy: typeof site.proxy, token: string, ...items: string[]) => {
      Object.assign(site, { proxy, requests: 0 });
      const outcomes = Promise.all(items.map((item) => client.commands.buy(item).catch((error: unknown) => error)));
      await vi.waitFor(() => expect(site.requests).toBeGreaterThan(1), 20_000);
      Object.assign(site, { proxy: "up", token });
      return outcomes;
    };
    return { buy: client.commands.buy, buyWhile, sales: () => replica.queries.sales(), site };
  }

  it("runs a retry as its caller, and a later command as the next user", async () => {
    const { buy, buyWhile, sales, site } = await start();
    await buyWhile("down", "bob 1", "tea");
    const jam = buy("jam");
    site.token = "cleo 1";
    await Promise.all([jam, buy("rye")]);
    expect((await sales()).toSorted()).toEqual(["ada: tea", "bob: jam", "cleo: rye"]);
  });

  it.each([
    ["the next user's token", "bob 1", true, "the login has changed"],
    ["a token that it cannot compare", "ada 2", false, "log in"],
    ["the same token", "ada 1", true, "log in"],
  ])("fails if the first token has expired, and it has %s", async (_, token, isKnown, reason) => {
    const { buy, buyWhile, sales, site } = await start();
    if (isKnown) await buy("tea");
    site.expired.add("ada 1");
    expect(await buyWhile("down", token, "jam")).toMatchObject([{ message: expect.stringContaining(reason) }]);
    expect(await sales()).toEqual(isKnown ? ["ada: tea"] : []);
  });

  it("goes on with each refreshed token of the same user, in order", async () => {
    const { buy, buyWhile, sales, site } = await start();
    for (const serial of [1, 2]) {
      await buy("tea");
      site.expired.add(`ada ${serial}`);
      await buyWhile("down", `ada ${serial + 1}`, "jam", "rye");
    }
    expect(await sales()).toEqual(["tea", "jam", "rye", "tea", "jam", "rye"].map((item) => `ada: ${item}`));
  });

  it.each([
    ["ada 2", 2],
    ["bob 1", expect.objectContaining({ name: "OutcomeUnknownError" })],
  ])("runs once if its reply was lost, and the next token is %j", async (token, outcome) => {
    const { buy, buyWhile, sales } = await start();
    await buy("tea");
    expect(await buyWhile("loses a reply, and the token expires", token, "jam")).toEqual([outcome]);
    expect(await sales()).toEqual(["ada: tea", "ada: jam"]);
  });

  it("fails at once if its headers cannot be had, because the next ones may be another user's", async () => {
    const { buy, sales, site } = await start();
    site.token = "";
    const tea = buy("tea");
    site.token = "bob 1";
    await expect(tea).rejects.toThrow(NotAppliedError);
    await buy("jam");
    expect(await sales()).toEqual(["bob: jam"]);
  });

  it("says that a command did not run if its headers never arrive", async () => {
    const { buy, sales, site } = await start(100);
    await buy("tea");
    site.token = "stuck";
    const message = expect.stringContaining("the option headers has not finished");
    await expect(buy("jam", { timeout: 1000 })).rejects.toMatchObject({ name: "NotAppliedError", message });
    site.token = "bob 1";
    await buy("rye");
    expect(await sales()).toEqual(["ada: tea", "bob: rye"]);
  });
});
