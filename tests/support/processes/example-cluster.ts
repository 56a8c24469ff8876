/** Clusters of an example of docs/examples/: three processes beside an installed package. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { compiled, EXAMPLE_TIMEOUT, makeProject } from "./example.js";
import { eventually } from "./harness.js";
import { freePorts } from "./ports.js";
import { ProcessCluster } from "./process-cluster.js";

const IDS = [1, 2, 3];
const WAIT = { timeout: EXAMPLE_TIMEOUT };
/** The beginning of the line that an example prints at each change of the leader. */
const LEADER = "leader ";

export class ExampleCluster extends ProcessCluster {
  static async start(name: string): Promise<ExampleCluster> {
    const cluster = new ExampleCluster();
    const directory = makeProject({}, cluster.directory);
    const ports = await freePorts(IDS.length);
    for (const file of ["main", "machine"]) {
      const program = compiled(name, file).replace(/:700(\d)"/g, (_, id) => `:${ports[Number(id) - 1]}"`);
      writeFileSync(join(directory, `${file}.mjs`), program);
    }
    for (const id of IDS) cluster.start(id);
    return cluster;
  }

  start(id: number): void {
    this.spawn(id, [String(id)], { script: "main.mjs", cwd: this.directory, input: true });
  }

  /** The ids by role, as soon as a member says that it leads. */
  async roles(): Promise<{ leader: number; one: number; other: number }> {
    const leads = (id: number) => this.#output(id).findLast((line) => line.startsWith(LEADER)) === `${LEADER}${id}`;
    const leader = await eventually("a leader", () => this.running.find(leads), WAIT);
    const [one = 0, other = 0] = IDS.filter((id) => id !== leader);
    return { leader, one, other };
  }

  /** The lines that the latest processes of these members have printed, without those about the leader. */
  lines(...ids: readonly number[]): string[] {
    return ids.flatMap((id) => this.#output(id)).filter((line) => !line.startsWith(LEADER));
  }

  /**
   * Types a line.
   * @returns the next line that the member prints
   */
  type(id: number, line: string): Promise<string> {
    const count = this.lines(id).length;
    this.process(id).type(line);
    return eventually(`a response to "${line}"`, () => this.lines(id)[count], WAIT);
  }

  #output(id: number): string[] {
    return this.process(id).stdout.split("\n").slice(0, -1);
  }
}
