/** The program of the example's StatefulSet, as three processes under an operator who follows docs/guide/operating-replicas.md. */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { expect, it } from "vitest";
import { compiled, EXAMPLE_TIMEOUT, makeProject } from "../../support/processes/example.js";
import { eventually, runCli } from "../../support/processes/harness.js";
import { freePort, freePorts } from "../../support/processes/ports.js";
import { ProcessCluster } from "../../support/processes/process-cluster.js";

const IDS = [1, 2, 3];
const METALRAFT_SECRET = "of the bank and of nobody else at all";
const WAIT = { timeout: 60_000 };
/** Each line is an amount for ada. It prints the balances of the treasury and of ada. */
const TELLER = `
  process.stdin.unref().on("data", async (line) => {
    await replica.commands.transfer({ from: "treasury", to: "ada", amount: Number(line) });
    console.log(await replica.queries.balance("treasury"), await replica.queries.balance("ada"));
  });`;

class Bank extends ProcessCluster {
  peers: string[] = [];
  readonly #http = new Map<number, string>();

  async drawPorts(): Promise<void> {
    this.peers = (await freePorts(IDS.length)).map((port) => `127.0.0.1:${port}`);
  }

  async start(ids: readonly number[], volume = "data", more = {}): Promise<void> {
    for (const id of ids) {
      const HTTP = `127.0.0.1:${await freePort()}`;
      const env = {
        POD: `bank-${id - 1}`,
        PEERS: this.peers.join(),
        DATA: `${volume}/${id}`,
        HTTP,
        METALRAFT_SECRET,
        ...more,
      };
      this.#http.set(id, HTTP);
      this.spawn(id, [], { script: "pod.mjs", cwd: this.directory, input: true, env });
    }
    for (const id of ids) {
      const probe = () =>
        this.get(id, "/readyz").then(
          (ok) => ok || undefined,
          () => undefined,
        );
      await eventually(`the readiness of pod ${id}`, probe, WAIT);
    }
  }

  async get(id: number, path: string): Promise<boolean> {
    // Like the kubelet's, this probe does not check the certificate.
    const probe = get(`https://${this.#http.get(id)}${path}`, { agent: false, rejectUnauthorized: false });
    const [response] = await once(probe, "response");
    return response.resume().statusCode === 200;
  }

  stop(ids: readonly number[], signal: NodeJS.Signals) {
    return Promise.all(ids.map((id) => this.end(id, signal)));
  }

  pay(id: number, amount: number): Promise<string> {
    const process = this.process(id);
    const { length } = process.stdout;
    process.type(`${amount}`);
    return eventually("the balances", () => process.stdout.slice(length).trim() || undefined, WAIT);
  }

  async command(id: number, ...args: string[]): Promise<string> {
    const { code, stderr, stdout } = await runCli([...args, "--node", `${this.#http.get(id)}`], {
      env: { METALRAFT_SECRET },
    });
    expect(code, stderr).toBe(0);
    return stdout;
  }
}

it("the bank is backed up, moves, loses two members, is recovered, and keeps all its money", {
  timeout: EXAMPLE_TIMEOUT,
}, async () => {
  const bank = new Bank();
  const path = (name: string) => join(bank.directory, name);
  makeProject({}, bank.directory);
  writeFileSync(path("machine.mjs"), compiled("bank", "machine"));
  writeFileSync(path("pod.mjs"), compiled("bank", "pod") + TELLER);
  expect(await runCli(["bundle", "machine.mjs", "--out", "dist/machine"], { cwd: bank.directory })).toMatchObject({
    code: 0,
  });
  await bank.drawPorts();
  await bank.start(IDS);
  expect(await bank.pay(1, 100)).toBe("900 100");
  expect(await bank.command(1, "status")).toMatch(/bundle (\w+) is active, with version 1\nnode 1 has bundle \1\n/);
  await bank.command(2, "backup", path("bank.backup"));

  expect(await bank.stop(IDS, "SIGTERM")).toMatchObject(IDS.map(() => ({ code: 0 })));
  await bank.drawPorts();
  await bank.start(IDS);
  expect(await bank.pay(1, 20)).toBe("880 120");
  const hasMoved = (listed: string) => bank.peers.every((address) => listed.includes(address)) || undefined;
  await eventually("the new addresses", () => bank.command(3, "members").then(hasMoved), WAIT);

  await bank.stop([2, 3], "SIGKILL");
  await bank.stop([1], "SIGTERM");
  const [contact] = bank.peers;
  expect(await runCli(["recover", "--data", path("data/1"), "--members", `1=${contact}`, "--yes"])).toMatchObject({
    code: 0,
  });
  await bank.start([1]);
  expect(await bank.pay(1, 3)).toBe("877 123");

  // The lost members return, and are a cluster of their own.
  await bank.start([2, 3]);
  expect(await bank.pay(2, 500)).toBe("380 620");
  await bank.stop([2, 3], "SIGKILL");
  const JOINED = JSON.stringify({ "bank-1": { id: 4, join: contact }, "bank-2": { id: 5, join: contact } });
  await bank.start([2, 3], "empty", { JOINED });
  for (const id of IDS) expect(await bank.pay(id, 0)).toBe("877 123");
  expect(JSON.parse(await bank.command(3, "status", "--json")).members).toHaveLength(3);

  await bank.stop(IDS, "SIGKILL");
  await bank.start(IDS, "restored", { RESTORE: "bank.backup" });
  expect(await bank.pay(3, 0)).toBe("900 100");

  await bank.command(1, "remove", "3");
  // A scraper's connection must not keep the process of a removed member alive.
  await eventually(
    "the exit of pod 3",
    () =>
      bank.get(3, "/metrics").then(
        () => undefined,
        () => true,
      ),
    WAIT,
  );
});
