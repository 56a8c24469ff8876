/** A client of `connect` for each cluster in turn. It appends with and without keys, and watches the ledger. */

import { type Client, connectOn } from "../../../../host/client/replica/connect.js";
import { RaftError } from "../../../../host/node/errors.js";
import { KeyLimitError } from "../../../../host/replica/errors.js";
import { Incarnation } from "../../kernel/incarnation.js";
import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext } from "../host.js";
import type { Oracle } from "../oracle.js";
import { simulatedFetch } from "./simulated-fetch.js";

/** The client's URLs. Each host name stands for the member at its position. */
const URLS = ["http://member-a", "http://member-b", "http://member-c", "http://member-d", "http://member-e"];
const TIMEOUTS = [100, 1000, 10_000, 10_000];
/** The remote client's id in reports, and on the network. */
const OUTSIDE = 0;
const RELOAD_MS = 500;

type LedgerClient = Client<{
  commands: { append(state: never, item: number): number };
  queries: { items(state: never): number[] };
}>;

export class RemoteClient {
  readonly #process: Incarnation;

  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {
    this.#process = new Incarnation({
      id: OUTSIDE,
      queue: world.queue,
      random,
      rate: 1,
      isTearable: () => false,
      onEvent() {},
      onEnd() {},
    });
  }

  async run(isServing: () => boolean): Promise<void> {
    const { random, world } = this;
    while (isServing()) {
      const { oracle } = world;
      const fetch = simulatedFetch(world, this.#process, (name) => {
        const hosts = world.members.filter((host) => host.oracle === oracle);
        return hosts[URLS.indexOf(`http://${name}`) % hosts.length];
      });
      const client: LedgerClient = connectOn(this.#process, URLS, { fetch });
      const isOpen = () => isServing() && world.oracle === oracle;
      world.spawn(this.#keepWatching(client, oracle, isOpen));
      while (isOpen()) {
        world.spawn(this.#append(client, oracle));
        await world.sleep(1 + random.below(8 * world.settings.thinking));
      }
      client.close();
    }
  }

  async #append({ commands }: LedgerClient, oracle: Oracle): Promise<void> {
    const { random, world } = this;
    const [item, call] = [world.nextItem(), oracle.begin()];
    const options = { key: random.oneIn(3) ? `item-${item}` : undefined, timeout: random.pick(TIMEOUTS) };
    let isRepeat = false;
    try {
      oracle.acknowledged(call, OUTSIDE, item, await commands.append(item, options));
      world.probe("commands of remote clients");
      if (options.key === undefined) return;
      isRepeat = true;
      await world.sleep(random.below(3000));
      oracle.acknowledged(call, OUTSIDE, item, await commands.append(item, options));
    } catch (error) {
      // A key that has a result keeps it, even while its command is off.
      const mustHaveResult = isRepeat && oracle.counts(call);
      if (this.#isSkipped(error, "COMMAND_SKIPPED") && !mustHaveResult) return;
      if (!(error instanceof RaftError)) throw error;
      if (error instanceof KeyLimitError) {
        world.probe("keys refused at their limit");
        if (mustHaveResult) world.violate("keys", `the key ${options.key} was taken, and then refused`);
      }
      if (error.definite && !isRepeat) oracle.denied(call, item);
    }
  }

  #isSkipped(error: unknown, code: string): boolean {
    return this.world.settings.faults.has("bad-release") && (error as { code?: unknown }).code === code;
  }

  /** Watches the ledger, and starts again while its query is turned off, like a page that is reloaded. */
  async #keepWatching(client: LedgerClient, oracle: Oracle, isOpen: () => boolean): Promise<void> {
    for (; isOpen(); await this.world.sleep(RELOAD_MS)) {
      try {
        return await this.#watch(client, oracle);
      } catch (error) {
        if (!this.#isSkipped(error, "QUERY_SKIPPED")) throw error;
        this.world.probe("live queries turned off");
      }
    }
  }

  async #watch({ watch }: LedgerClient, oracle: Oracle): Promise<void> {
    const call = oracle.begin();
    let last = -1;
    for await (const items of watch.items(undefined, { timeout: Number.POSITIVE_INFINITY })) {
      if (items.length <= last && oracle.counts(call))
        this.world.violate("live queries", `a watcher saw ${last} items, and then ${items.length}`);
      this.world.probe("results of live queries");
      oracle.read(call, OUTSIDE, items);
      last = items.length;
      if (this.world.settings.replicas.hasVariedClients === true) await this.world.sleep(this.random.below(RELOAD_MS));
    }
  }
}
