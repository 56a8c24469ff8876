/** PostgreSQL servers under Patroni, which keeps in a store who is the primary. */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { chownSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { findProgram } from "../../../host/tools/conda.mjs";
import { postgresDirectory } from "../../../host/tools/postgres.mjs";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { HOST } from "../../support/processes/http-client.js";
import { freePort } from "../../support/processes/ports.js";
import { runProgram } from "./programs.js";

/**
 * In seconds: how long the primary's lease lasts, how often it is renewed, and how long Patroni keeps trying to reach the store.
 * The store can elect a leader meanwhile, also on a busy machine. Patroni 4 makes every lease last for 20 seconds or more.
 */
const TIMES = { ttl: 10, loop_wait: 1, retry_timeout: 4 };
/** A change of roles can take longer than a lease, and each response of Patroni costs it a query. */
const WAITING = { timeout: 60_000, pause: 250 };

/** Runs Patroni until it ends or its standard input closes, as it does when this process is killed. Patroni then stops its server. */
const UNTIL_INPUT_ENDS = 'exec 3<&0 </dev/null; (read -r _ <&3; kill $$) >/dev/null 2>&1 & exec "$0" "$@" 3<&-';

/** The roles of a server, as Patroni's API names them. A write is answered only when the "sync" has it, too. */
export type Role = "primary" | "replica" | "sync";

/** What the tests read of Patroni's status. */
export interface PatroniStatus {
  readonly role: string;
  /** Grows with each promotion. */
  readonly timeline: number;
  /** When the store last answered, in seconds since 1970. */
  readonly dcs_last_seen: number;
}

interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** PostgreSQL refuses to run as root. For root, it runs as the user that its package creates. */
function accountOfServer(): Account | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const idOf = (flag: string) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
  return { uid: idOf("-u"), gid: idOf("-g") };
}

function programsOfServer(): string {
  const directory = postgresDirectory();
  if (directory === undefined) throw new Error("PostgreSQL is missing: `npm test etcd` says how to install it");
  return directory;
}

/** One server and its Patroni. Both end with the test; what they wrote is shown if it fails. */
export class PatroniNode {
  readonly #directory = temporaryDirectory();
  readonly #programs = programsOfServer();
  readonly #account = accountOfServer();
  #output = "";
  #patroni: ChildProcess | undefined;
  /** Whether Patroni or its server runs: both hold the same standard output. */
  #runs = false;
  /** The server that was signalled last. Its file may outlive it, and its number may become another process's. */
  #signalled: number | undefined;

  private constructor(
    private readonly name: string,
    store: readonly string[],
    private readonly port: number,
    private readonly apiPort: number,
  ) {
    // YAML contains JSON.
    writeFileSync(this.#file("patroni.yml"), JSON.stringify(this.#configuration(store)));
    if (this.#account !== undefined) chownSync(this.#directory, this.#account.uid, this.#account.gid);
    onTestFinished(async ({ task }) => {
      await this.#end("SIGQUIT");
      if (task.result?.state === "fail") process.stderr.write(`--- ${name}\n${this.#output}\n`);
    });
  }

  /**
   * Nothing runs yet.
   * @param store the addresses of its nodes
   */
  static async plan(name: string, store: readonly string[]): Promise<PatroniNode> {
    return new PatroniNode(name, store, await freePort(), await freePort());
  }

  /** Starts Patroni, which starts the server. */
  start(): void {
    const args = ["-c", UNTIL_INPUT_ENDS, findProgram("patroni") ?? "patroni", this.#file("patroni.yml")];
    // In a group of its own, with the programs that create a server.
    const patroni = spawn("sh", args, {
      ...this.#account,
      cwd: this.#directory,
      detached: true,
      env: { PATH: process.env["PATH"], HOME: this.#directory },
      stdio: ["pipe", "pipe", "pipe"],
    });
    for (const stream of [patroni.stdout, patroni.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.#output += text;
      });
    }
    patroni.once("close", () => {
      this.#runs = false;
    });
    this.#patroni = patroni;
    this.#runs = true;
  }

  /** Ends Patroni and the server at once, as if their machine had failed. */
  kill(): Promise<void> {
    return this.#end("SIGKILL");
  }

  /** Whether the server has this role. Patroni already calls it primary while it is being promoted and refuses writes. */
  async is(role: Role): Promise<boolean> {
    const response = await this.#ask(role);
    if (response === undefined) return false;
    const { role: own } = (await response.json()) as PatroniStatus;
    return response.ok && (own === "replica") === (role !== "primary");
  }

  /** Waits until the server has this role. */
  async becomes(role: Role): Promise<void> {
    const ask = async () => ((await this.is(role)) ? true : undefined);
    await eventually(`${this.name} to become ${role}`, ask, WAITING);
  }

  /** Waits until a lease that is not renewed from now on would have ended, and Patroni has heard from the store since. */
  async outlivesLease(): Promise<void> {
    const end = Date.now() / 1000 + TIMES.ttl + TIMES.loop_wait;
    const ask = async () => ((await this.status()).dcs_last_seen > end ? true : undefined);
    await eventually(`${this.name} to hear from the store`, ask, WAITING);
  }

  async status(): Promise<PatroniStatus> {
    const response = await this.#ask("patroni");
    if (response === undefined) throw new Error(`the Patroni of ${this.name} does not answer`);
    return (await response.json()) as PatroniStatus;
  }

  /** @returns what it answers, without headings */
  async sql(statement: string): Promise<string> {
    const args = ["-X", "-h", HOST, "-p", `${this.port}`, "-U", "postgres", "-d", "postgres", "-qAt", "-c", statement];
    return (await runProgram(join(this.#programs, "psql"), args)).trim();
  }

  #ask(path: string): Promise<Response | undefined> {
    return fetch(`http://${HOST}:${this.apiPort}/${path}`).catch(() => undefined);
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  #configuration(store: readonly string[]): object {
    const [api, server] = [`${HOST}:${this.apiPort}`, `${HOST}:${this.port}`];
    const dcs = { ...TIMES, synchronous_mode: true, postgresql: { use_pg_rewind: false } };
    return {
      scope: "integration",
      name: this.name,
      restapi: { listen: api, connect_address: api },
      etcd3: { hosts: store.join(",") },
      bootstrap: { dcs, initdb: [{ encoding: "UTF8" }, { locale: "C" }] },
      postgresql: {
        listen: server,
        connect_address: server,
        data_dir: this.#file("data"),
        bin_dir: this.#programs,
        pgpass: this.#file("pgpass"),
        pg_hba: [`host all all ${HOST}/32 trust`, `host replication all ${HOST}/32 trust`],
        authentication: { superuser: { username: "postgres" }, replication: { username: "replicator" } },
        // A killed primary may have written what no other server has. When it comes back, it copies the new primary.
        remove_data_directory_on_diverged_timelines: true,
        basebackup: [{ checkpoint: "fast" }],
        parameters: {
          // In the server's directory, so that nothing is left when it was killed.
          dynamic_shared_memory_type: "mmap",
          unix_socket_directories: this.#directory,
          // Only processes are killed here, and the system keeps what they wrote.
          fsync: "off",
        },
      },
    };
  }

  /** @param signal for the server. With SIGQUIT, it stops as after a crash, but removes its shared memory. */
  async #end(signal: "SIGKILL" | "SIGQUIT"): Promise<void> {
    const group = this.#patroni?.pid;
    if (!this.#runs || group === undefined) return;
    send(-group, "SIGKILL");
    // The server has a group of its own, and may just have been starting.
    await eventually(`the end of ${this.name}`, () => {
      if (!this.#runs) return true;
      const server = this.#server();
      if (server === undefined || server === this.#signalled) return undefined;
      send(server, signal);
      this.#signalled = server;
      return undefined;
    });
  }

  /** The server's process, as its file says; that may outlive it. */
  #server(): number | undefined {
    const file = this.#file("data/postmaster.pid");
    const [line = ""] = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
    return /^[1-9]\d*$/.test(line) ? Number(line) : undefined;
  }
}

/** Signals a process, or with a negative number its group, unless it has ended. */
function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
