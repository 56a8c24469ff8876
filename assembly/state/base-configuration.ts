/**
 * The configurations that have left the window. The newest one is the *base configuration*. It may be uncommitted, so a
 * later leader may remove it. But a leader appends a configuration only after the previous one is committed, so one
 * *earlier configuration* is enough to undo it.
 *
 *     baseOffset                  baseOffset + configurationCapacity
 *     | base configuration ...... | EarlierConfiguration | earlier configuration ...... |
 *
 * The base configuration's index is the Node's `baseIndex`.
 */

import { EarlierConfiguration } from "../abi/earlier-configuration";
import { Node } from "../abi/node";
import { at, configurationCapacity, planOf } from "./arena";

/** The configuration before the base configuration. If none is known, its index equals `baseIndex`. */
export function earlierOf(n: Node): EarlierConfiguration {
  return changetype<EarlierConfiguration>(at(n, n.baseOffset) + configurationCapacity(planOf(n)));
}

// @ts-ignore: decorator
@inline
function wireFormOf(earlier: EarlierConfiguration): usize {
  return changetype<usize>(earlier) + offsetof<EarlierConfiguration>();
}

/** Sets the base configuration, and forgets the earlier one. A `length` of 0 keeps the members. */
export function beginBase(n: Node, configuration: usize, length: u32, index: u64): void {
  pushBase(n, configuration, length, index);
  earlierOf(n).index = index;
}

/** Sets the base configuration. The present one becomes the earlier one. */
export function pushBase(n: Node, configuration: usize, length: u32, index: u64): void {
  const earlier = earlierOf(n);
  memory.copy(wireFormOf(earlier), at(n, n.baseOffset), configurationCapacity(planOf(n)));
  earlier.index = n.baseIndex;
  memory.copy(at(n, n.baseOffset), configuration, length);
  n.baseIndex = index;
}

/** Makes the earlier configuration the base configuration again. */
export function popBase(n: Node): void {
  const earlier = earlierOf(n);
  assert(earlier.index < n.baseIndex);
  memory.copy(at(n, n.baseOffset), wireFormOf(earlier), configurationCapacity(planOf(n)));
  n.baseIndex = earlier.index;
}
