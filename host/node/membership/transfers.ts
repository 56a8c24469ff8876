/** Leadership transfers in progress. */

import { expectNodeId } from "../../base/checks.js";
import { Role, StatusCode } from "../../core/abi.js";
import { decodeConfiguration } from "../../core/configuration.js";
import type { NodeId, Transport } from "../../traits/transport.js";
import type { NodeContext } from "../context.js";
import { type RaftError, StoppedError, TransferFailedError } from "../errors.js";
import type { Runtime } from "../runtime.js";
import { membersOf } from "../status.js";
import { errorOf } from "../status-errors.js";
import { hasSuccessor, successor } from "./successor.js";

/** ms between two checks of a stopping leader whether a successor is still connected. */
const SUCCESSOR_CHECK_MS = 50;
const NO_SUCCESSOR = "no member that could lead is connected";

interface Waiting {
  /** The term in which this node led. */
  readonly term: number;
  /** Whether the node closes after the transfer, and so waits no longer than it must. */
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
  readonly #transport: Transport;
  readonly #waiting = new Set<Waiting>();

  constructor(context: NodeContext, timeout: number, runtime: Runtime, transport: Transport) {
    this.#transport = transport;
    this.#context = context;
    this.#timeout = timeout;
    this.#runtime = runtime;
  }

  /** Transfers leadership to a member, 0 for the most suitable one; resolves with the new leader. */
  transfer(target: NodeId): Promise<NodeId> {
    return this.#transfer(target, false);
  }

  /**
   * Before a leader closes: transfers leadership to a connected member. Resolves as soon as the outcome is clear.
   * @returns the new leader, or why there is none. The others then elect one, only later
   */
  async handOver(): Promise<NodeId | Error> {
    let cancel: () => void = () => undefined;
    // When all members stop at once, the others may leave during the transfer.
    const check = () => {
      if (this.#successor() === undefined) this.abandon(new TransferFailedError(NO_SUCCESSOR));
      else cancel = this.#runtime.after(SUCCESSOR_CHECK_MS, check);
    };
    const target = this.#successor();
    if (target === undefined) return new TransferFailedError(NO_SUCCESSOR);
    if (this.#transport.connectedPeers?.() !== undefined) check();
    return this.#transfer(target, true)
      .catch((error: Error) => error)
      .finally(() => cancel());
  }

  /** The next leader: 0 if the core may choose, and undefined if no member that could lead is connected. */
  #successor(): NodeId | undefined {
    const { core, id } = this.#context;
    const connected = this.#transport.connectedPeers?.();
    if (connected === undefined) return 0;
    const members = membersOf(core, decodeConfiguration(core.configuration), this.#context.now());
    const report = { id, commit: core.commit, members };
    return hasSuccessor(report, connected) ? successor(report, connected) : undefined;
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
