/**
 * An operator tries to grow a cluster of one by editing its list of members to three. The machines are bystanders: a restart would hide a
 * second cluster behind an open connection, because a new connection compares identities.
 */

import { isInstance } from "../../../host/base/realms.js";
import { readNodeRecord, writeNodeRecord } from "../../../host/member/directory/node-record.js";
import { ROSTER_FILE } from "../../../host/member/directory/record.js";
import { NO_IDENTITY } from "../../../host/transport/cluster-identity.js";
import type { Registry } from "./cluster.js";
import type { ServerContext } from "./context.js";
import { ServerHost } from "./host.js";
import { NameService } from "./name-service.js";
import type { ServerProcess } from "./process.js";
import { memberSpecOf, VOLUME_PATH } from "./settings.js";

const MEMBERS = [1, 2, 3].map((id) => memberSpecOf(id, false));
const POLL_MS = 200;
/** The ms in which two admitted members usually elect a leader. */
const ELECTION_MS = 3000;
const BOOTSTRAP_MS = 12_000;
const MICROSECONDS = 1000;

export class EditedList {
  /** Why the operator is still waiting. */
  pending: string | undefined;
  readonly #owner: ServerHost;
  readonly #strangers: readonly [ServerHost, ServerHost];
  #listed = MEMBERS.slice(0, 1);
  #listedByStrangers = MEMBERS;
  /** The error with which the member with the data has last stopped. */
  #refusal = "";
  /** Runs once, when the next server has started. */
  #onStart: (() => void) | undefined;

  constructor(
    private readonly world: ServerContext,
    registry: Registry,
  ) {
    const names = new NameService();
    const add = (member: number) =>
      registry.addHost(
        (id) => new ServerHost(world, id, `node-${member}`, names, (process) => this.#serve(process, member)),
      );
    this.#owner = add(1);
    this.#strangers = [add(2), add(3)];
  }

  async run(): Promise<void> {
    const owner = this.#owner;
    owner.start("bystander");
    // Until its first start has written the roster, the directory looks like that of an earlier release.
    await this.#until(
      () => owner.up !== undefined && owner.identity !== NO_IDENTITY,
      "a cluster of one does not start",
    );
    await this.#edit();
    // The directory of an earlier release has no roster, and its list is tolerated.
    owner.end("kill");
    owner.volume.changeName({ remove: `${VOLUME_PATH}/${ROSTER_FILE}` });
    owner.volume.settle();
    await this.#meetData();
    await this.#foundSecondCluster();
    for (const host of [owner, ...this.#strangers]) host.retire();
    this.pending = undefined;
  }

  async #edit(): Promise<void> {
    const owner = this.#owner;
    owner.end("kill");
    this.#listed = MEMBERS;
    await this.#until(() => this.#refusal !== "" || owner.up !== undefined, "an edited list is not refused");
    if (owner.up !== undefined) this.world.violate("bootstrap", `node ${owner.id} starts with an edited list`);
  }

  /** Checks that an empty member that has met the one with the data founds no cluster with one that has not. */
  async #meetData(): Promise<void> {
    const [informed, other] = this.#strangers;
    informed.start("bystander");
    await this.#until(() => informed.process?.events.has("cluster-exists") === true, "an empty member misses the data");
    const { process } = informed;
    this.#owner.retire();
    this.#owner.end("kill");
    other.start("bystander");
    await this.world.sleep(ELECTION_MS);
    // After a disk error, only the process may have known.
    if (informed.process === process && this.#strangers.some(({ up }) => up?.node.isLeader))
      this.world.violate("bootstrap", `node ${informed.id} has met the data, and founds a second cluster`);
    for (const host of this.#strangers) {
      host.retire();
      host.loseVolume();
    }
  }

  /** Lets the empty members found a cluster of their own, while the one with the data is paused. */
  async #foundSecondCluster(): Promise<void> {
    const { world } = this;
    const owner = this.#owner;
    this.#listedByStrangers = MEMBERS.slice(1);
    if (!world.random.oneIn(4)) owner.tool = forgetIdentity;
    this.#onStart = () => {
      owner.pause(world.queue.now + BOOTSTRAP_MS * MICROSECONDS);
      for (const host of this.#strangers) host.start("bystander");
    };
    owner.start("bystander");
    await this.#until(() => this.#onStart === undefined, "the list of an earlier release is not tolerated");
    await world.sleep(BOOTSTRAP_MS);
    if (this.#strangers.every(({ identity }) => identity === NO_IDENTITY)) return;
    await this.#until(() => this.#refusal.includes("second cluster"), `node ${owner.id} runs beside a second cluster`);
    world.probe("second clusters noticed");
  }

  async #serve(process: ServerProcess, id: number): Promise<void> {
    const members = id === 1 ? MEMBERS.slice(0, 1) : this.#listedByStrangers;
    const listed = id === 1 ? this.#listed : members;
    try {
      await process.serve({ id, data: VOLUME_PATH, origin: "first", members, listed, isNewCluster: true }, () => {
        this.#onStart?.();
        this.#onStart = undefined;
        return undefined;
      });
    } catch (error) {
      if (id !== 1 || !(isInstance(error, RangeError) && error.message.includes("with join"))) throw error;
      this.#refusal = error.message;
    }
  }

  async #until(condition: () => boolean, problem: string): Promise<void> {
    this.pending = problem;
    while (!condition()) await this.world.sleep(POLL_MS);
  }
}

/** Removes a node's recorded identity, as below cluster version 4, so that its first connections have none. */
async function forgetIdentity({ fileSystem }: ServerProcess): Promise<void> {
  const record = readNodeRecord(VOLUME_PATH, fileSystem);
  if (record !== undefined) await writeNodeRecord(VOLUME_PATH, { ...record, identity: undefined }, fileSystem);
}
