/** Three processes of member.mjs, each on a Node of the test's choice, and a ledger of the commands that they acknowledged. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { expect } from "vitest";
import { connect } from "../../../host/client/replica/index.js";
import { defineMachine } from "../../../host/index.js";
import { makeProject, ROOT } from "../../support/processes/example.js";
import { type CliOptions, eventually } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { ProcessCluster } from "../../support/processes/process-cluster.js";

export const ALL = [1, 2, 3];
/** A bound on hanging, in ms. Emulated systems are slow. */
const TIMEOUT = 600_000;

/** The types of the calls in member.mjs. */
const list = defineMachine({
  name: "list",
  initial: () => ({ rows: [] as [number, number][] }),
  commands: { add: (_state, _number: number) => {} },
  queries: { rows: ({ rows }) => rows },
});

export class ListCluster extends ProcessCluster {
  /** The members' working directory. */
  readonly project = join(this.directory, "José García", "my app");
  readonly acknowledged: number[] = [];
  #ports: readonly number[] = [];
  #nextNumber = 0;
  #starts = 0;

  /** @param packages further ones that the members need: their paths, by name */
  static async plan(packages: Readonly<Record<string, string>> = {}): Promise<ListCluster> {
    const cluster = new ListCluster();
    makeProject({ "@node-rs": join(ROOT, "node_modules/@node-rs"), ...packages }, cluster.project);
    // An emulated system takes long to load hundreds of modules.
    const stdin = { contents: readFileSync(new URL("member.mjs", import.meta.url)), resolveDir: cluster.project };
    const outfile = join(cluster.project, "member.mjs");
    await build({ stdin, bundle: true, platform: "node", format: "esm", outfile });
    cluster.#ports = await freePorts(2 * ALL.length);
    return cluster;
  }

  address(id: number): string {
    return `127.0.0.1:${this.#ports[2 * id - 2]}`;
  }

  /** @returns the system and the processor that the member reports, once it serves */
  async start(id: number, options: CliOptions = {}, ...driver: string[]): Promise<string> {
    const members = JSON.stringify(Object.fromEntries(ALL.map((each) => [each, this.address(each)])));
    const args = [`${id}`, `${this.#httpPort(id)}`, members, ...driver];
    const log = join(this.directory, `start-${this.#starts++}.log`);
    const member = this.spawn(id, args, { script: "member.mjs", cwd: this.project, log, ...options });
    const system = () => /^serving on (.*)$/m.exec(readFileSync(log, "utf8"))?.[1];
    await eventually(`member ${id} to serve`, () => system() ?? (member.isStarting ? undefined : "ended"), {
      timeout: TIMEOUT,
    });
    return system() ?? expect.unreachable(`member ${id} has ended`);
  }

  /** Sends commands to a member, with several in flight, until there are `count` or the signal is aborted. */
  async write(id: number, count: number, inFlight = 20, signal?: AbortSignal): Promise<void> {
    const { close, commands } = this.#connect(id);
    let left = count;
    const send = async () => {
      while (left-- > 0) {
        const number = this.#nextNumber++;
        await commands.add(number, signal && { signal });
        this.acknowledged.push(number);
      }
    };
    await Promise.all(Array.from({ length: inFlight }, send)).finally(close);
  }

  /** Expects that the running members have the same rows, with every acknowledged command, and no command twice. */
  async expectNothingLost(): Promise<void> {
    const [rows = [], ...others] = await Promise.all(
      this.running.map((id) => {
        const { close, queries } = this.#connect(id);
        return queries.rows().finally(close);
      }),
    );
    const numbers = new Set(rows.map(([number]) => number));
    expect(numbers.size).toBe(rows.length);
    expect(this.acknowledged.filter((number) => !numbers.has(number))).toEqual([]);
    for (const other of others) expect(other).toEqual(rows);
  }

  #httpPort(id: number): number | undefined {
    return this.#ports[2 * id - 1];
  }

  #connect(id: number) {
    return connect<typeof list>(`http://127.0.0.1:${this.#httpPort(id)}`, { timeout: TIMEOUT });
  }
}
