/**
 * A running follower is cut off until it needs a snapshot. That snapshot must do to its idle watches, its lease timers
 * and its users what the missed entries would have done.
 */

import { authorization, type Login } from "../../../host/client/node-transport.js";
import { APP, type ApiClient, base64 } from "./api-client.js";
import type { Endpoint, ServerContext } from "./context.js";
import type { ServerHost } from "./host.js";
import { sendRequest } from "./http.js";

const POLL_MS = 100;
/** The ms within which a member that has caught up must show the effects. Faults only delay them by a few seconds. */
const DEADLINE_MS = 15_000;
const WATCH_MS = 3_600_000;
const LEASE_TTL = 20;

interface Cluster {
  readonly plan: { readonly tag: string; readonly users: boolean };
  readonly hosts: readonly ServerHost[];
  readonly leader: ServerHost | undefined;
  administer(action: "snapshot"): Promise<void>;
}

interface Watch {
  /** The messages that the client has received. */
  text: string;
  isOver: boolean;
}

export class LaggingMember {
  readonly #key: string;
  /** The user who loses the permission to watch. */
  readonly #guest: Login;
  /** The lease that is revoked while the member is cut off, and the one that is granted. */
  readonly #leases: readonly [number, number];
  readonly #closers: ((reason: Error) => void)[] = [];

  /** `id` is a client's id, which makes the key, the user and the leases unique. */
  constructor(
    private readonly world: ServerContext,
    private readonly cluster: Cluster,
    private readonly root: ApiClient,
    private readonly host: ServerHost,
    private readonly endpoint: Endpoint,
    id: number,
  ) {
    this.#key = base64(`lag/${id}`);
    this.#guest = { name: `guest-${id}`, password: "guest's password" };
    this.#leases = [id * 1_000_000, id * 1_000_000 + 1];
  }

  /** Gives up if a request fails, because a repeated one could take effect after the next step. */
  async run(mayCut: () => boolean): Promise<void> {
    const { cluster, host, world } = this;
    const { users } = cluster.plan;
    const { name } = this.#guest;
    if (!(await this.#ask("lease/grant", { ID: this.#leases[0], TTL: LEASE_TTL }))) return;
    if (users && !(await this.#ask("auth/user/add", this.#guest))) return;
    if (users && !(await this.#ask("auth/user/grant", { user: name, role: "app" }))) return;
    const watches = users ? [this.#watch(APP), this.#watch(this.#guest)] : [this.#watch(undefined)];
    await this.#until(() => watches.every(({ isOver, text }) => isOver || text !== ""));
    const space = host.process?.machine?.space;
    const index = mayCut() && this.#isRunning ? await this.#leaveBehind() : undefined;
    if (index !== undefined) await this.#check(index, watches);
    if (index !== undefined && this.#isRunning && host.process?.machine?.space !== space)
      world.probe("snapshots loaded beside idle watches");
    for (const close of this.#closers) close(new Error("the client has left"));
    await this.#ask("lease/revoke", { ID: this.#leases[1] });
  }

  get #isRunning(): boolean {
    return this.host.up === this.endpoint.server;
  }

  /** Makes changes that the member misses, and compacts them. Resolves with an index after them, if all succeed. */
  async #leaveBehind(): Promise<number | undefined> {
    const { cluster, host, world } = this;
    const [revoked, granted] = this.#leases;
    world.network.isolate(
      [host.id],
      cluster.hosts.flatMap(({ id }) => (id === host.id ? [] : [id])),
    );
    const isChanged =
      (!cluster.plan.users || (await this.#ask("auth/user/revoke", { name: this.#guest.name, role: "app" }))) &&
      (await this.#ask("lease/revoke", { ID: revoked })) &&
      (await this.#ask("lease/grant", { ID: granted, TTL: LEASE_TTL })) &&
      (await this.#ask("kv/put", { key: this.#key, value: base64(cluster.plan.tag) }));
    if (isChanged) await this.#fillLog();
    // Otherwise the leader would keep the entries for this follower, for many election timeouts.
    world.network.reportSilent(host.id);
    await cluster.administer("snapshot");
    world.network.heal();
    const index = Math.max(...cluster.hosts.map(({ up }) => up?.status.commit ?? 0));
    return isChanged ? index : undefined;
  }

  /** Deletes an absent key, until the changes have left the leader's window and the entries that it keeps. */
  async #fillLog(): Promise<void> {
    const { keepEntries, maxMessage, windowBytes } = this.world.settings.capacity;
    const count = Math.max(keepEntries, (2 * windowBytes) / maxMessage);
    const key = base64("x".repeat(windowBytes / count));
    for (let left = count; left > 0; left--) if (!(await this.#ask("kv/deleterange", { key }))) return;
  }

  async #check(index: number, watches: readonly Watch[]): Promise<void> {
    const { endpoint, host, world } = this;
    await this.#until(() => endpoint.server.status.applied >= index);
    const deadline = world.milliseconds + DEADLINE_MS;
    await this.#until(() => this.#findProblem(watches) === undefined || world.milliseconds > deadline);
    const problem = this.#isRunning ? this.#findProblem(watches) : undefined;
    if (problem !== undefined) world.violate("catching up", `node ${host.id} has caught up, and ${problem}`);
  }

  #findProblem([allowed, forbidden]: readonly Watch[]): string | undefined {
    if (allowed?.isOver === false && !/"events"|"canceled"/.test(allowed.text)) return "an idle watch misses a put";
    if (forbidden?.text.includes('"events"')) return "a watch gets a put after its user has lost the permission";
    if (forbidden?.isOver === false && !forbidden.text.includes('"canceled"')) return "a forbidden watch stays open";
    const leases = this.host.process?.machine?.space.leases;
    for (const id of this.#leases.map(BigInt)) {
      const hasTimer = this.endpoint.server.store.leaseLeft(id) !== undefined;
      if (hasTimer !== (leases?.get(id) !== undefined))
        return hasTimer ? `lease ${id} has ended, but keeps its timer` : `lease ${id} has no timer`;
    }
    return undefined;
  }

  /** Watches the key from the member's own machine, so that no cut swallows a message. */
  #watch(login: Login | undefined): Watch {
    const watch = { text: "", isOver: false };
    const outcome = sendRequest(this.world, this.endpoint.incarnation, this.host, {
      method: "POST",
      target: "/v3/watch",
      headers: login === undefined ? {} : { authorization: authorization(login) },
      body: Buffer.from(JSON.stringify({ create_request: { key: this.#key } })),
      timeout: WATCH_MS,
      onStart: (close) => {
        this.#closers.push(close);
        return () => undefined;
      },
      onChunk: (chunk) => {
        watch.text += Buffer.from(chunk).toString();
      },
    });
    void outcome.then(() => {
      watch.isOver = true;
    });
    return watch;
  }

  /** Sends one request to the leader. Resolves with whether it was acknowledged. */
  async #ask(path: string, body: object): Promise<boolean> {
    const host = this.cluster.leader;
    return host !== undefined && (await this.root.etcd(path, body, { host })) !== undefined;
  }

  /** Waits for a condition, or for the end of the member's server. */
  async #until(condition: () => boolean): Promise<void> {
    while (this.#isRunning && !condition()) await this.world.sleep(POLL_MS);
  }
}
