/** Leadership transfers in progress. */

import { expectNodeId } from "../../base/checks.js";
import { Role, StatusCode } from "../../core/abi.js";
import type { NodeId } from "../../traits/transport.js";
import type { NodeContext } from "../context.js";
import { type RaftError, StoppedError, TransferFailedError } from "../errors.js";
import type { Runtime } from "../runtime.js";
import { errorOf } from "../status-errors.js";

interface Waiting {
  /** The term in which this node led. */
  readonly term: number;
  /** The node closes afterwards, and waits no longer than it must. */
  readonly closes: boolean;
  readonly resolve: (leader: NodeId) => void;
  readonly reject: (error: RaftError) => void;
  /** Cancels the time limit. */
  readonly cancel: () => void;
}

export class Transfers {
  readonly #context: NodeContext;
  /** How long to wait for the next leader, in ms. */
  readonly #timeout: number;
  readonly #runtime: Runtime;
  readonly #waiting = new Set<Waiting>();

  constructor(context: NodeContext, timeout: number, runtime: Runtime) {
    this.#context = context;
    this.#timeout = timeout;
    this.#runtime = runtime;
  }

  /** Transfers leadership to a member, 0 for the most suitable one; resolves with the new leader. */
  transfer(target: NodeId): Promise<NodeId> {
    return this.#transfer(target, false);
  }

  /** Before a leader closes: transfers leadership if another member can take over. Resolves as soon as the outcome is clear. */
  async handOver(): Promise<void> {
    // Even if the transfer failed: the others elect a new leader anyway, only later.
    await this.#transfer(0, true).catch(() => undefined);
  }

  async #transfer(target: NodeId, closes: boolean): Promise<NodeId> {
    expectNodeId("the transfer's target", target, 0);
    const { core } = this.#context;
    const status = this.#context.input(() => core.transfer(this.#context.now(), target));
    if (status === undefined) throw new StoppedError();
    if (status !== StatusCode.OK) throw errorOf(status, core);
    const { term } = core;
    return new Promise((resolve, reject) => {
      const cancel = this.#runtime.after(this.#timeout, () => {
        this.#fail(waiting, `no other leader appeared within ${this.#timeout} ms`);
      });
      const waiting: Waiting = { term, closes, resolve, reject, cancel };
      this.#waiting.add(waiting);
    });
  }

  /** After a flush: settles the transfers whose outcome is known. */
  settle(): void {
    if (this.#waiting.size === 0) return;
    const { core, id } = this.#context;
    if (core.role === Role.LEADER) {
      if (core.transferTarget !== 0) return;
      for (const waiting of [...this.#waiting]) this.#fail(waiting, "the target did not take over in time");
    } else if (core.leader !== 0 && core.leader !== id) {
      for (const waiting of [...this.#waiting]) {
        this.#end(waiting);
        waiting.resolve(core.leader);
      }
    } else {
      // Without a candidate, the leader steps down only when it has lost its majority. If there was one and it did not win, this
      // node campaigns itself after an election timeout.
      for (const waiting of [...this.#waiting]) {
        const isOver = core.term === waiting.term || core.role !== Role.FOLLOWER;
        if (waiting.closes && isOver) this.#fail(waiting, "no other member can take over");
      }
    }
  }

  abandon(error: RaftError): void {
    for (const waiting of [...this.#waiting]) {
      this.#end(waiting);
      waiting.reject(error);
    }
  }

  #fail(waiting: Waiting, reason: string): void {
    this.#end(waiting);
    waiting.reject(new TransferFailedError(`leadership was not transferred: ${reason}`));
  }

  #end(waiting: Waiting): void {
    waiting.cancel();
    this.#waiting.delete(waiting);
  }
}
