import * as v from "valibot";
import { describe, expect, expectTypeOf, it, vi } from "vitest";
import { defineMachine, type OutboxContext, type Replica } from "../../../../host/index.js";
import { ProgramGuards } from "../../../../host/replica/guards.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { RIGHTS } from "../../../../host/replica/standing.js";
import { observeReplica } from "../../../../host/replica-port/metrics.js";
import { VirtualCluster } from "../virtual-cluster.js";
import { emptyOffice, NAMES, OFFICE, office, RETRY_MS } from "./post-office.js";

type Member = Replica<typeof office>;

const range = (length: number) => Array.from({ length }, (_, at) => at + 1);
const delay = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const redirected = (status: number) =>
  Object.defineProperty(new Response(null, { status }), "redirected", { value: true });
const hang = () => new Promise(() => {});
const variant = (changes: object) => defineMachine({ ...OFFICE, initial: emptyOffice, ...changes });
const running = (member: Member) => member as unknown as RunningReplica;

/** Three members with an outbox. `recorded` has the commands that the outbox has run. */
async function setUp(receive: (id: number) => unknown, options: object = {}, machine = office) {
  const cluster = new VirtualCluster(3);
  const members = await cluster.startAll(machine);
  const [leader, follower] = members;
  const sent: number[] = [];
  const contexts: OutboxContext[] = [];
  const recorded: [string | undefined, unknown][] = [];
  const send = ({ id }: { id: number }, context: OutboxContext) => {
    sent.push(id);
    contexts.push(context);
    return receive(id);
  };
  for (const member of members) member.outbox({ ...NAMES, send, ...options });
  follower.on("change", ({ command, input }) => command === "post" || recorded.push([command, input]));
  const { registry } = observeReplica(running(leader), new AbortController().signal);
  const metric = async (name: string) =>
    (await registry.getSingleMetric(`metalraft_outbox_${name}`)?.get())?.values[0]?.value;
  const post = (ids: number[], ms = 100) => cluster.settle(follower.commands.post(ids).then(() => delay(ms)));
  return { cluster, leader, follower, sent, contexts, recorded, metric, post };
}

describe("an outbox", () => {
  it("sends each item once, and records its result", async () => {
    const { cluster, metric, post, recorded, sent } = await setUp((id) => delay(id % 7).then(() => -id));
    await post(range(200), 1000);
    expect(sent).toEqual(range(200));
    expect(recorded).toContainEqual(["sent", { id: 200, result: -200 }]);
    expect([await metric("sent_total"), await metric("stuck"), cluster.notices]).toEqual([200, 0, []]);
  });

  it("keeps to its concurrency, and does not send an item that was cancelled while it waited", async () => {
    const { cluster, leader, post, sent } = await setUp(() => delay(300), { concurrency: 2 });
    await post(range(4));
    expect(sent).toEqual([1, 2]);
    await cluster.settle(leader.commands.sent({ id: 3 }).then(() => delay(1000)));
    expect(sent).toEqual([1, 2, 4]);
  });

  it("gets past failing items, with one notice, and retries them when they are due", async () => {
    const error = new Error("fetch failed", { cause: new Error("refused") });
    const { cluster, metric, post, sent } = await setUp((id) => id > 100 || Promise.reject(error));
    await post(range(101), RETRY_MS - 100);
    expect(sent).toEqual(range(101));
    await cluster.sleep(1500);
    expect([await metric("failed_total"), await metric("stuck")]).toEqual([200, 0]);
    expect(cluster.notices).toEqual([expect.stringMatching(/could not send item 1: fetch failed.*refused/)]);
  });

  it("turns anything that send throws into a short string", async () => {
    const values = [undefined, Object.create(null), Symbol("x"), `a${"😀".repeat(1e6)}`];
    const { post, recorded } = await setUp((id) => {
      throw values[id - 1];
    });
    await post(range(4));
    expect(recorded).toEqual(range(4).map((id) => ["notSent", { id, error: expect.stringMatching(/^.{1,999}$/) }]));
  });

  it("aborts a send at its timeout, frees the slot, and still records a late success", async () => {
    const options = { timeout: 200, concurrency: 1 };
    const { contexts, post, recorded } = await setUp((id) => delay(id === 1 ? 500 : 0), options);
    await post([1, 2], 1000);
    expect(contexts.map(({ signal }) => signal.reason?.name)).toEqual(["TimeoutError", undefined]);
    expect(recorded).toEqual([
      ["notSent", { id: 1, error: "send took longer than the timeout of 200 ms" }],
      ["sent", { id: 2 }],
      ["sent", { id: 1 }],
    ]);
  });

  it("repeats only done while that command fails", async () => {
    let accepts = false;
    const machine = variant({ inputs: { sent: v.custom(() => accepts) } });
    const { cluster, metric, post, recorded, sent } = await setUp(() => "receipt", {}, machine);
    await post([1], 2000);
    expect(cluster.notices).toEqual([expect.stringContaining('cannot record item 1 with command "sent"')]);
    expect(await metric("stuck")).toBe(1);
    accepts = true;
    await cluster.sleep(2000);
    expect([sent, recorded, await metric("stuck")]).toEqual([[1], [["sent", { id: 1, result: "receipt" }]], 0]);
  });

  it.each([
    ["a URL that the schema refuses", new URL("x:"), { sent: v.looseObject({ result: v.undefined() }) }],
    ["an object with a method", { close() {} }, {}],
    ["too much", new Uint8Array(20_000_000), {}],
  ])("drops the result if send returns %s, and names the remedy", async (_, result, inputs) => {
    const { cluster, metric, post, recorded, sent } = await setUp(
      () => result,
      { concurrency: 1 },
      variant({ inputs }),
    );
    await post([1, 2], 1000);
    expect([sent, recorded, await metric("stuck")]).toEqual([[1, 2], range(2).map((id) => ["sent", { id }]), 0]);
    expect(cluster.notices).toEqual([expect.stringContaining("must return plain data, or nothing")]);
  });

  it("completes an item without a notice if send returns a response of status 200", async () => {
    const { cluster, post, recorded } = await setUp(() => new Response("ok"));
    await post([1]);
    expect([recorded, cluster.notices]).toEqual([[["sent", { id: 1 }]], []]);
  });

  it.each([
    ["500", new Response(null, { status: 500 })],
    ["404, after a redirect", redirected(404)],
    ["200, after a redirect", redirected(200)],
    ["204, after a redirect", redirected(204)],
  ])("keeps an item whose send returns or resolves with a response of status %s", async (status, response) => {
    const { post, recorded } = await setUp((id) => (id === 1 ? response : delay(5).then(() => response)));
    await post([1, 2]);
    const error = expect.stringContaining(`send returned a response with status ${status}`);
    expect(recorded).toEqual(range(2).map((id) => ["notSent", { id, error }]));
  });

  it.each([
    ["done", [0, 5, 15]],
    ["failed", [0, 0.5, 1.5, 3.5, 7.5, 15.5]],
  ])("sends an item again, ever more slowly, that is still listed after %s", async (option, seconds) => {
    const times: number[] = [];
    const receive = () => times.push(Date.now()) && option === "failed" && Promise.reject("down");
    const { cluster, metric, post } = await setUp(receive, { [option]: "ignore" });
    await post([1]);
    await cluster.sleep(16_000);
    expect(times.map((time) => Math.floor((time - (times[0] ?? 0)) / 500) / 2)).toEqual(seconds);
    expect(cluster.notices.at(-1)).toContain('still lists item 1 after command "ignore"');
    expect(await metric("stuck")).toBe(1);
  });

  it.each([
    [() => undefined, "the result is undefined: return an array", 1],
    [() => [{ key: 1 }], "an item's id is undefined", 1],
    [() => expect.fail("no such table"), "cannot read its query: no such table", 1],
    [() => range(1001).map((id) => ({ id })), "reads 1001 items at a time", 0],
  ])("reports a faulty query, and goes on (%#)", async (faulty, message, stuck) => {
    const unsent = vi.fn(OFFICE.queries.unsent).mockImplementationOnce(faulty as never);
    const { cluster, metric, post, sent } = await setUp(() => {}, {}, variant({ queries: { unsent } }));
    await post([0]);
    expect([cluster.notices, await metric("stuck")]).toEqual([[expect.stringContaining(message)], stuck]);
    await cluster.sleep(1000);
    expect([sent.at(-1), await metric("stuck")]).toEqual([0, 0]);
  });

  it("sends nothing on a leader that is cut off", async () => {
    const cluster = new VirtualCluster(3);
    const [leader] = await cluster.startAll(office);
    const send = vi.fn();
    await cluster.settle(leader.commands.post([1]));
    cluster.isolated.add(leader.id);
    leader.outbox({ ...NAMES, send });
    await cluster.sleep(1000);
    expect(send).not.toHaveBeenCalled();
  });

  it("sends nothing on a leader whose term ends just as its lead is confirmed", async () => {
    const cluster = new VirtualCluster(3);
    const [leader, follower] = await cluster.startAll(office);
    const send = vi.fn();
    await cluster.settle(leader.commands.post([1]));
    const { node } = running(leader);
    const confirm = vi.spyOn(node, "read").mockImplementationOnce(async () => void (await node.transfer(follower.id)));
    leader.outbox({ ...NAMES, send });
    await cluster.sleep(1000);
    expect([confirm.mock.calls[0], follower.isLeader]).toEqual([["index"], true]);
    expect(send).not.toHaveBeenCalled();
  });

  it("sends nothing until all members have its commands", async () => {
    const cluster = new VirtualCluster(2);
    const [old, other] = await cluster.startAll(variant({ commands: { post: OFFICE.commands.post } }));
    const send = vi.fn();
    const upgrade = async (member: Member) => {
      await cluster.settle(member.stop());
      (await cluster.start(office, member.id)).outbox({ ...NAMES, send });
      await cluster.sleep(2000);
    };
    await cluster.settle(old.commands.post([1]));
    await upgrade(other);
    if (old.isLeader) await cluster.settle(old.node.transfer().then(() => delay(2000)));
    expect(send).not.toHaveBeenCalled();
    expect(cluster.notices).toContain('the outbox "unsent" waits until all members have "sent"');
    await upgrade(old);
    expect(send).toHaveBeenCalledOnce();
  });
});

describe.each<[string, (leader: Member) => Promise<unknown>]>([
  ["stop", (leader) => leader.stop()],
  ["leave", (leader) => leader.leave()],
  ["transfer", (leader) => leader.node.transfer()],
  [
    "an operator's transfer",
    (leader) =>
      running(leader).operations.admin.send(leader.id, { kind: "transfer", to: 0, term: leader.node.term }, 5000),
  ],
])("%s", (_, resign) => {
  it("waits for the items in flight, and begins no others", async () => {
    const { cluster, leader, post, sent } = await setUp((id) => delay(200 + 20 * id));
    await post(range(20));
    await cluster.settle(resign(leader).then(() => delay(2500)));
    expect(sent).toEqual(range(20));
  });

  it("aborts a send after 4 s, which is no failure", async () => {
    const { cluster, contexts, leader, post, recorded } = await setUp(hang);
    await post([1]);
    void resign(leader);
    await cluster.sleep(3900);
    expect(contexts.map(({ signal }) => signal.aborted)).toEqual([false]);
    await cluster.sleep(2000);
    expect([contexts.map(({ signal }) => signal.aborted), recorded]).toEqual([[true, false], []]);
    expect(contexts[1]?.token).toBeGreaterThan(contexts[0]?.token as number);
  });
});

it("an outbox goes on after a transfer that has failed, and does not hold up an unfit leader", async () => {
  const { cluster, leader, post, sent } = await setUp(hang);
  await expect(leader.node.transfer(9)).rejects.toThrow();
  await post([1]);
  expect(sent).toEqual([1]);
  const behind = { ...RIGHTS.behind, name: "behind", reason: "slow", appendsCommands: true } as const;
  const standing = vi.spyOn(ProgramGuards.prototype, "standing").mockReturnValue(behind);
  void leader.node.transfer();
  standing.mockRestore();
  await cluster.sleep(100);
  expect(leader.isLeader).toBe(false);
});

describe("the options of an outbox", () => {
  it("are checked by the compiler, and at once", async () => {
    const [replica] = await new VirtualCluster(1).startAll(office);
    const good = { ...NAMES, send() {} };
    // @ts-expect-error a command
    expect(() => replica.outbox({ ...good, pending: "sent" })).toThrow("a query. The machine has unsent, all");
    // @ts-expect-error no function
    expect(() => replica.outbox(NAMES)).toThrow("send is undefined");
    // @ts-expect-error no option
    expect(() => replica.outbox({ ...good, retries: 3 })).toThrow("no field retries");
    expect(() => replica.outbox({ ...good, concurrency: 0 })).toThrow("concurrency is 0");
    expect(() => replica.outbox({ ...good, timeout: Number.NaN })).toThrow("timeout is NaN");
    replica.outbox({ ...NAMES, send: (mail) => expectTypeOf(mail).toEqualTypeOf<{ id: number; due: number }>() });
    // @ts-expect-error that command has another input
    expect(() => replica.outbox({ ...good, done: "post" })).toThrow('query "unsent" already has an outbox');
  });

  it("replace the earlier ones in development, without repeating an item in flight", async () => {
    const cluster = new VirtualCluster(1);
    const [replica] = await cluster.startAll(office, () => ({ development: true }));
    const sent: string[] = [];
    for (const load of [1, 2]) {
      replica.outbox({ ...NAMES, send: ({ id }) => sent.push(`${id} by ${load}`) && delay(500) });
      await cluster.settle(replica.commands.post([load]).then(() => delay(100)));
    }
    expect(sent).toEqual(["1 by 1", "2 by 2"]);
  });
});
