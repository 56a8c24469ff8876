/** The directories and ports of one cluster of any kind, and its operator's acts. */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ignorePauses } from "../../support/clocks.js";
import { eventually, runCli } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";
import { addressAt, KINDS, type Kind, type Running } from "./kinds.js";

export class Site {
  electionTimeout = 150;
  /** The list of members that each start gets. */
  readonly ports: Record<number, number> = {};
  readonly running = new Map<number, Running>();
  readonly #reports: [id: number, what: string][] = [];
  readonly #root = mkdtempSync(join(tmpdir(), "metalraft-member-"));

  constructor(readonly kind: Kind) {
    ignorePauses();
  }

  data(id: number): string {
    return join(this.#root, String(id));
  }

  /** Lists these members, at new addresses. */
  async place(...ids: number[]): Promise<void> {
    for (const id of ids) this.ports[id] = await freePort(2);
  }

  async start(id: number, { kind = this.kind, more = {}, ports = this.ports } = {}): Promise<Running> {
    const report = (what: string) => void this.#reports.push([id, what]);
    const member = await KINDS[kind]({
      id,
      data: this.data(id),
      ports,
      electionTimeout: this.electionTimeout,
      more,
      report,
    });
    this.running.set(id, member);
    return member;
  }

  /** Starts members. A start that fails is reported like a later failure. */
  async launch(...ids: number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.start(id).catch((error) => this.#reports.push([id, String(error)]))));
  }

  /** Starts a new cluster in which every member has the value 10. */
  async found(...ids: number[]): Promise<void> {
    await this.place(...ids);
    await Promise.all(ids.map((id) => this.start(id)));
    await this.onLeader((leader) => leader.write(10));
    for (const id of ids) await this.read(id);
    await this.elections(1);
  }

  /** Stops these members, or all. */
  async stop(...ids: number[]): Promise<void> {
    for (const id of ids.length > 0 ? ids : [...this.running.keys()]) {
      await this.running.get(id)?.stop();
      this.running.delete(id);
    }
  }

  get leaders(): number[] {
    return [...this.running].flatMap(([id, member]) => (member.isLeader() ? [id] : []));
  }

  /** Repeats a call until a leader has carried it out. */
  async onLeader(call: (leader: Running) => Promise<unknown>): Promise<void> {
    await eventually("a call on the leader", () => {
      const leader = this.running.get(this.leaders[0] ?? 0);
      return (
        leader &&
        call(leader).then(
          () => true,
          () => undefined,
        )
      );
    });
  }

  read(id: number): Promise<number> {
    return eventually(`a read on member ${id}`, () =>
      this.running
        .get(id)
        ?.read()
        .catch(() => undefined),
    );
  }

  /** Waits for a notice or a failure. */
  reported(id: number, pattern: RegExp): Promise<string> {
    return eventually(
      `${pattern} from member ${id}`,
      () => this.#reports.find(([from, what]) => from === id && pattern.test(what))?.[1],
    );
  }

  /** Leaves time for so many elections. */
  elections(count: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, 2 * count * this.electionTimeout));
  }

  /** Runs `metalraft recover` on the directory of member 1. */
  recover(members: readonly number[], ...flags: string[]) {
    const list = members.map((id) => {
      const port = this.ports[id] ?? 0;
      return `${id}=${addressAt(port)}${this.kind === "server" ? `,http=${addressAt(port + 1)}` : ""}`;
    });
    return runCli(["recover", "--data", this.data(1), "--members", list.join(), "--yes", ...flags]);
  }

  /** The names and contents of a member's files. */
  files(id: number): string[] {
    return readdirSync(this.data(id)).map((name) => `${name} ${readFileSync(join(this.data(id), name), "base64")}`);
  }

  async close(): Promise<void> {
    await this.stop();
    rmSync(this.#root, { recursive: true, force: true });
  }
}
