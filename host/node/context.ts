/** The context that the parts of a running node share. */

import type { CoreNode } from "../core/node.js";
import type { NodeId } from "../traits/transport.js";
import type { NodeNotice } from "./options.js";

export interface NodeContext {
  readonly id: NodeId;
  readonly core: CoreNode;
  /** Whether the node accepts inputs. */
  readonly running: boolean;
  /** Whether the state machine has yet to apply what the core counts as applied. */
  readonly isBehind: boolean;
  /** The time in ms that goes with an input. */
  now(): number;
  /**
   * Gives the core an input. Makes sure that a flush follows, and that a failed assertion stops the node.
   * @returns what `take` returned, or undefined if the node does not run (any more)
   */
  input(take: () => number): number | undefined;
  notice(notice: NodeNotice): void;
  /** Stops the node because it cannot continue. */
  fail(message: string, cause: unknown): void;
}
