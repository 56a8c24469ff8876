/** The three hosts of docs/guide/operating-replicas.md. This class plays their systemd, with the settings of the guide's unit. */

import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect, onTestFinished } from "vitest";
import { type Client, connect } from "../../../host/client/replica/index.js";
import type { Machine } from "../../../host/machine/machine.js";
import { ROOT } from "../../support/processes/example.js";
import { CliProcess, eventually, temporaryDirectory } from "../../support/processes/harness.js";
import type { Reader } from "./reader.js";
import { snippet } from "./snippets.js";

type Handlers = Pick<Machine<unknown, unknown, unknown>, "commands" | "queries">;

export const IDS = [1, 2, 3];
export const block = (phrase: string) => snippet("operating-replicas", phrase);
export const deployFile = (name: string) => readFileSync(join(ROOT, "docs/examples/starter/deploy", name), "utf8");
export const settingsOf = (ini: string): Record<string, string> =>
  Object.fromEntries([...ini.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));

export const BUNDLE = "metalraft bundle machine.mjs --out dist/machine";

/** A server for the tests' own machines, with the settings of the starter. */
const SERVER = `
  import { createServer } from "node:http";
  import { callHandler, startReplica } from "metalraft/replica";
  import { serveReplica } from "metalraft/server";
  import { bank } from "./machine.mjs";
  ${readFileSync(join(ROOT, "docs/examples/starter/src/settings.ts"), "utf8")}
  const replica = await startReplica(bank, settings.replica);
  createServer(callHandler(replica, { prefix: "/api", calls: true, authorize: () => true }).node).listen(settings.http);
  const calls = "correctEmail" in bank.commands && ["correctEmail"];
  await serveReplica(replica, { ...settings.admin, admin: true, calls });
  process.on("SIGTERM", () => replica.stop().then(() => process.exit()));`;

/** The guide's environment file, for another of the three members. */
export const environmentOf = (id: number) => withSecret(block("ID=2")).replace(/(?<=ID=|HTTP=10\.0\.0\.)2/g, `${id}`);
export const withSecret = (ini: string) => ini.replace("CLUSTER_SECRET=...", `CLUSTER_SECRET=${"s".repeat(32)}`);

export class Hosts {
  readonly #services = new Map<number, CliProcess>();
  /** The data directories lie outside the project. */
  readonly #data = temporaryDirectory();

  /** @param node the command that runs Node as the unit's user */
  constructor(
    private readonly reader: Reader,
    private readonly node: readonly string[] = [process.execPath],
  ) {}

  /** Installs a server and the guide's settings, and starts the members. */
  async install(): Promise<void> {
    const { reader } = this;
    chmodSync(this.#data, 0o777);
    reader.write("server.mjs", transformSync(SERVER, { loader: "ts" }).code);
    for (const file of ["", "server.mjs"]) chmodSync(join(reader.directory, file), 0o755);
    for (const id of IDS) {
      const settings = environmentOf(id).replace("/var/lib/app", join(this.#data, `${id}`));
      reader.write(`env-${id}`, await reader.localized(`${settings}ADMIN=127.0.0.1:820${id}\n`));
    }
    await Promise.all(IDS.map((id) => this.restart(id)));
  }

  /** The process that a host has started last. */
  service(id: number): CliProcess {
    return this.#services.get(id) ?? expect.unreachable(`host ${id} has started no process`);
  }

  /** Types lines on a host, and returns the output of the last one. */
  async type(id: number, lines: string): Promise<string> {
    let output = "";
    for (const line of lines.trim().split("\n")) {
      if (line === "systemctl kill --signal=SIGKILL app") await this.#stop(id, "SIGKILL");
      else if (line === "systemctl restart app") await this.#stop(id, "SIGTERM").then(() => this.#start(id));
      else output = await this.reader.type(line.replace("/etc/app/env", `env-${id}`).replace(":8201", `:820${id}`));
    }
    return output;
  }

  /** The guide's step of a rolling restart, with more patience for a busy computer. */
  async restart(id: number): Promise<void> {
    await this.type(id, block("/readyz").replace("--retry 60", "--retry 240"));
  }

  /** A client of some hosts, which is closed when the test ends. */
  async connect<M extends Handlers>(...ids: number[]): Promise<Client<M>> {
    const urls = await this.reader.localized(ids.map((id) => `http://10.0.0.${id}:3000/api`).join());
    const client = connect<M>(urls.split(","), { timeout: Number.POSITIVE_INFINITY });
    onTestFinished(() => client.close());
    return client;
  }

  /** Waits for a text in the log of any host. */
  logged(pattern: RegExp): Promise<string> {
    const find = () => pattern.exec(IDS.map((id) => this.service(id).stderr).join(""))?.[0];
    return eventually(`${pattern}`, find);
  }

  async #stop(id: number, signal: NodeJS.Signals): Promise<void> {
    this.#services.get(id)?.kill(signal);
    await this.#services.get(id)?.ended;
  }

  #start(id: number): void {
    const cwd = this.reader.directory;
    const { Environment } = settingsOf(deployFile("app.service"));
    const env = settingsOf(`${Environment}\n${readFileSync(join(cwd, `env-${id}`), "utf8")}`);
    this.#services.set(id, new CliProcess([], { cwd, env, node: this.node, script: "server.mjs" }));
  }
}
