/** The world of replicas that campaigns run: the ledger, its clients, and an operator who does everything that the manual describes. */

import type { CoreModule } from "../../../host/core/module.js";
import { RaftError } from "../../../host/node/errors.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { Rng } from "../kernel/rng.js";
import type { Script } from "../kernel/script.js";
import type { WorldTotals } from "../kernel/world.js";
import type { MemberProcess, Program } from "../replicas/context.js";
import { NoRealWork } from "../replicas/real-work.js";
import { ReplicaWorld } from "../replicas/replica-world.js";
import { CarelessCaller } from "./clients/careless-caller.js";
import { RemoteClient } from "./clients/remote-client.js";
import { type Defect, PROCESS_ENDED } from "./faulty-handlers.js";
import { type LedgerContext, LedgerHost, memberOf } from "./host.js";
import { LedgerOperator } from "./operator.js";
import { Oracle } from "./oracle.js";
import type { LedgerSettings } from "./settings.js";
import { Standings } from "./standings.js";
import type { DiallingTransport } from "./transport.js";

/** ms after which a client turns to its next call. */
const CALL_MS = 1000;

export class LedgerWorld extends ReplicaWorld implements LedgerContext {
  declare readonly settings: LedgerContext["settings"];
  declare readonly hosts: LedgerHost[];
  override readonly operator: LedgerOperator = new LedgerOperator(this);
  override readonly realWork = new NoRealWork();
  readonly defects = new Set<Defect>();
  readonly printed: string[] = [];
  readonly listeners = new Map<string, DiallingTransport>();
  oracle = new Oracle((rule, detail) => this.violate(rule, detail));
  code: LedgerContext["code"] = { version: 1 };
  readonly #standings = new Standings(this);
  #operations = 0;
  #answered = 0;
  #term = 0;

  constructor(
    settings: LedgerSettings,
    readonly core: CoreModule,
    script?: Script,
  ) {
    super(
      { ...settings, members: settings.nodes, keys: { maxBytes: settings.replicas.keyBytes } },
      (process) => this.#programOf(process),
      script,
    );
    if (settings.replicas.bundles === "founded") this.code = { version: 1, style: 1 };
    for (const host of this.hosts) host.listed = this.hosts.map(memberOf);
  }

  override get members(): readonly LedgerHost[] {
    return this.hosts.filter(({ state }) => state === "member");
  }

  override begin(): void {
    super.begin();
    for (let client = 0; client < this.settings.clients; client++) this.spawn(this.#client(this.fork()));
    if (this.settings.replicas.isApplication === true)
      this.spawn(new RemoteClient(this, this.fork(), () => ++this.#operations).run(() => this.isServing));
    if (this.settings.replicas.hasCarelessCaller === true)
      this.spawn(new CarelessCaller(this, this.fork()).run(() => this.isServing));
  }

  /** In the end, every member takes a command, and has everything that was acknowledged. */
  override async finish(): Promise<number | undefined> {
    const { operator } = this;
    const recovery = await super.finish(() => operator.task && `the operator is not done with ${operator.task}`);
    if (recovery === undefined) return undefined;
    const open = new Set(this.members);
    const examine = async (host: LedgerHost) => {
      while (!(await this.#call(host, this.#append)) || !(await this.#call(host, this.#readAll)))
        await this.sleep(CALL_MS);
      open.delete(host);
    };
    for (const host of open) this.spawn(examine(host));
    await super.finish(() => (open.size > 0 ? `member ${[...open][0]?.id} serves no calls` : undefined));
    return recovery;
  }

  override totals(): WorldTotals {
    return { ...super.totals(), operations: this.#operations, answered: this.#answered };
  }

  protected override check(): void {
    const term = this.leader()?.node.term ?? 0;
    if (term > this.#term) this.elections++;
    this.#term = Math.max(this.#term, term);
    this.#standings.check();
  }

  protected override createHost(id: number): LedgerHost {
    return new LedgerHost(this, id);
  }

  #programOf(process: MemberProcess): Program {
    const host = this.hosts[process.id - 1] as LedgerHost;
    const started = (replica: RunningReplica) => {
      this.#standings.watchEntries(host, replica, process.isAlive);
      this.#standings.watchHandOvers(host, replica);
    };
    const program = { ...host.program(process), started };
    if (!this.settings.faults.has("skip")) return program;
    const crash = () => process.isAlive() && host.end("kill");
    return { ...program, machine: this.operator.fatalCommands.infect(program.machine, crash) };
  }

  /** It also calls the members of an earlier cluster, which keep that cluster's promises. */
  async #client(random: Rng): Promise<void> {
    while (this.isServing) {
      const hosts = this.hosts.filter(({ up }) => up !== undefined);
      const host = hosts[random.below(Math.max(1, hosts.length))];
      if (host !== undefined) await this.#call(host, random.oneIn(5) ? this.#readAll : this.#append);
      await this.sleep(1 + random.below(2 * this.settings.thinking));
    }
  }

  /** @returns whether the call has succeeded in time */
  async #call(
    { oracle, up }: LedgerHost,
    call: (replica: RunningReplica, oracle: Oracle) => Promise<void>,
  ): Promise<boolean> {
    if (up === undefined) return false;
    const outcome = await this.within(CALL_MS, () => call(up, oracle));
    if (outcome.kind === "error" && !this.#isExpected(outcome.error as Error)) throw outcome.error;
    if (outcome.kind === "ok") this.#answered++;
    return outcome.kind === "ok";
  }

  #isExpected(error: Error): boolean {
    const isOfDefect = [PROCESS_ENDED, "CommandSkippedError", "QuerySkippedError"].includes(error.name);
    return error instanceof RaftError || (isOfDefect && this.settings.faults.has("bad-release"));
  }

  readonly #append = async ({ commands, id }: RunningReplica, oracle: Oracle) => {
    const [item, least] = [++this.#operations, oracle.length + 1];
    try {
      oracle.saw(id, (await ((item % 2 === 0 && commands["added"]) || commands["append"])?.(item)) as number, least);
    } catch (error) {
      if ((error as Error).name === "CommandSkippedError") oracle.denied.add(item);
      throw error;
    }
    oracle.promised.add(item);
  };

  readonly #readAll = async ({ id, queries }: RunningReplica, oracle: Oracle) => {
    this.#operations++;
    const [promised, least] = [[...oracle.promised], oracle.length];
    const items = (await queries["items"]?.()) as number[];
    oracle.checkItems(id, items, promised);
    oracle.saw(id, items.length, least);
  };
}
