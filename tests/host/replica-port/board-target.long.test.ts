/** `serveReplica` and the commands for operators, at a Node member that has joined others in the boards' protocol. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type BoardMemberOptions, startBoardMember } from "../../../host/boards/board-member.js";
import { serveMachine } from "../../../host/cli/machine/serve.js";
import { serveReplica } from "../../../host/server/index.js";
import { ignorePauses } from "../../support/clocks.js";
import { CliProcess, eventually, runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { buildTallies } from "../wasm-machine/sources.js";

const [tally] = await buildTallies();

async function site() {
  ignorePauses();
  const directory = temporaryDirectory();
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"));
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const address = (id: number) => addresses[id - 1] as string;
  const start = async (id: number, more: Partial<BoardMemberOptions>) => {
    const options = { id, listen: address(id), data: join(directory, `${id}`), keyFile, electionTimeout: 300 };
    const member = await startBoardMember(tally, { ...options, onNotice: () => undefined, ...more });
    onTestFinished(() => member.stop());
    return member;
  };
  return { address, directory, keyFile, start, tally };
}

it("a member joins through a follower, stays a learner, and serves calls, probes and the status", async () => {
  const { address, start } = await site();
  const members = { 1: address(1), 2: address(2) };
  const [first] = await Promise.all([start(1, { members }), start(2, { members })]);
  const leader = await eventually("a leader", () => first.node.status.leader || undefined);
  const served = await serveReplica(await start(3, { join: address(3 - leader) }), {
    listen: "127.0.0.1:0",
    admin: true,
    calls: true,
  });
  onTestFinished(() => served.stop());
  const post = async (path: string, input?: unknown, more = {}) => {
    const headers = { "content-type": "application/json", ...more };
    const response = await fetch(`${served.url}/v1/${path}`, { method: "POST", headers, body: JSON.stringify(input) });
    return { status: response.status, ...(await response.json()) };
  };
  await eventually("readiness", async () => (await fetch(`${served.url}/readyz`)).ok || undefined);

  const watch = (await fetch(`${served.url}/v1/watch/total`)).body?.pipeThrough(new TextDecoderStream()).getReader();
  expect(await post("commands/add", { amount: 7 })).toEqual({ status: 200, result: 7 });
  expect(await post("queries/total")).toEqual({ status: 200, result: 7 });
  let events = "";
  while (!events.includes("data: 7\n")) events += (await watch?.read())?.value;
  expect(events.match(/^data: .*/gm)).toEqual(["data: 0", "data: 7"]);
  await watch?.cancel();

  expect(await post("commands/add", { amount: "7" })).toMatchObject({
    status: 400,
    issues: [{ path: "input.amount" }],
  });
  expect(await post("commands/add", { amount: -8 })).toMatchObject({
    status: 409,
    message: expect.stringContaining("negative"),
  });
  const refusal = { status: 501, message: expect.stringContaining("no keys or sessions") };
  expect(await post("commands/add", { amount: 1 }, { "idempotency-key": "a" })).toMatchObject(refusal);
  expect(await post("sessions")).toMatchObject(refusal);

  const node = ["--node", `127.0.0.1:${served.port}`, "--json"];
  const status = JSON.parse((await runCli(["status", ...node])).stdout);
  expect(status).toMatchObject({ leader, members: [1, 2, 3].map((id) => ({ id, status: { leader } })) });
  const listed = JSON.parse((await runCli(["members", ...node])).stdout);
  expect(listed.members[2]).toMatchObject({ id: 3, role: "learner", promote: false });
});

it("a member that cannot join says what to check", async () => {
  const { address, start } = await site();
  const problems = new Map<number, string>();
  const tell = (id: number): Partial<BoardMemberOptions> => ({
    onNotice: ({ kind, message }) => void (kind === "join-failed" && problems.set(id, message)),
  });
  await start(1, { members: { 1: address(1) } });
  await start(2, { ...tell(2), join: address(4) });
  await start(3, { ...tell(3), join: address(1), keyFile: undefined as never });
  await eventually("both notices", () => problems.size === 2 || undefined);
  expect(problems.get(2)).toContain(`no member answers at ${address(4)}`);
  expect(problems.get(3)).toContain("give the cluster's key");
  await expect(start(4, { join: address(1), members: {} })).rejects.toThrow("give only one");
});

it("machine serve keeps its id across a restart, and needs a token and consent beyond loopback", async () => {
  const { address, directory, keyFile, start, tally } = await site();
  const first = await start(1, { members: { 1: address(1) } });
  const file = join(directory, "tally.wasm");
  writeFileSync(file, tally.program.file.bytes ?? "");
  const flags = [
    "--join",
    address(1),
    "--udp",
    address(2),
    "--datagram-key",
    keyFile,
    "--data",
    join(directory, "gateway"),
  ];
  const serve = (...rest: string[]) => new CliProcess(["machine", "serve", file, ...flags, "--listen", ...rest]);
  for (const half of ["--insecure", "--token=secret"]) {
    const exposed = serve("0.0.0.0:8201", half);
    const hint = expect.stringContaining("give --token and --insecure");
    expect([(await exposed.ended).code, exposed.stderr]).toEqual([1, hint]);
  }
  for (const total of [1, 2]) {
    const gateway = serve(address(3));
    await first.commands.add({ amount: 1 }, { timeout: 60_000 });
    await eventually("the value", async () => {
      const overview = await fetch(`http://${address(3)}/v1/overview`).then((response) => response.text(), String);
      return overview.includes(`"result":${total}`) || undefined;
    });
    gateway.kill("SIGTERM");
    expect(await gateway.ended).toMatchObject({ code: 0 });
  }
  expect(first.node.members()).toHaveLength(2);
});

it("machine serve takes no deployment without a token, because a proxy may publish its page", async () => {
  const { address, start } = await site();
  const member = await start(1, { members: { 1: address(1) } });
  const served = await serveMachine(member as unknown as Parameters<typeof serveMachine>[0], "tally", {
    listen: address(2),
  });
  onTestFinished(() => served.stop());
  const statusOf = async (method: string, path: string) => (await fetch(served.url + path, { method })).status;
  expect(await statusOf("GET", "/v1/overview")).toBe(200);
  expect([await statusOf("GET", "/v1/machine"), await statusOf("PUT", "/v1/deployment")]).toEqual([403, 403]);
  const { stderr } = await runCli(["status", "--node", address(2)]);
  expect(stderr).toContain("start metalraft machine serve with --admin-token");
});

it("machine deploy of a source asks before it loses values, and repeats no version", { timeout: 300_000 }, async () => {
  const { address, directory, start } = await site();
  const member = await start(1, { members: { 1: address(1) } });
  const untyped = member as unknown as Parameters<typeof serveMachine>[0];
  const served = await serveMachine(untyped, "tally", { listen: address(2), admin: true }, () => [
    "too large for a chip",
  ]);
  onTestFinished(() => served.stop());
  const source = join(directory, "other.ts");
  writeFileSync(source, "let other = 0; export function up(): i32 { return ++other; }");
  const deploy = async (...flags: string[]) => {
    const { stderr } = await runCli(["machine", "deploy", source, "--node", address(2), ...flags]);
    return `${stderr}version ${member.version}`;
  };
  expect(await deploy()).toMatch(/its value is lost.*--yes.*version 1$/s);
  expect(await deploy("--yes")).toMatch(/warning: too large for a chip.*version 2$/s);
  expect(await deploy()).toMatch(/has not changed.*version 2$/s);
});
