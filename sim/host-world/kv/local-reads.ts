/**
 * Reads of one node's own state (`consistency=local`). The state may be old, but must be that of the index that the
 * node reports, never older than an earlier read in the same process, and no older than the node says.
 */

import type { NodeContext, SimulatedHost } from "../nodes/context.js";
import type { KvContext } from "./context.js";
import { textOf } from "./values.js";

/** The reported age may be too low by this many ms, because clocks count whole ones. */
const ROUNDING = 2;

/** Reads a key from one node's own state, and checks the result. */
export function readLocally(kv: KvContext, host: SimulatedHost, key: string): void {
  const { world } = kv;
  const up = kv.processAt(host);
  if (up === undefined || up.machine.isVacant) return;
  const { machine, node } = up;
  const { applied } = node.status;
  const value = textOf(machine.inner.get(key)?.value);
  const expected = kv.current.log.valueAt(key, applied);
  world.probe("local reads");
  if (value !== expected) {
    world.violate(
      "local reads",
      `node ${host.id} has ${value} for ${key} at index ${applied}, where it is ${expected}`,
    );
  }
  if (applied < up.seen) world.violate("local reads", `node ${host.id} went back from index ${up.seen} to ${applied}`);
  up.seen = applied;
  checkAge(world, host);
}

/**
 * Checks that a state's reported age is never below the time for which the node has really heard from nobody, even
 * while its group is quiescent, and when nodes other than its leader wake it.
 */
export function checkAge(world: NodeContext, { id, rate, up }: SimulatedHost): void {
  if (up === undefined) return;
  const { contacts, node } = up;
  const { now } = world.queue;
  const said = node.staleness();
  const isLeader = node.status.role === "LEADER";
  const silence = isLeader ? contacts.sinceMajority(now, node.configuration()) : contacts.sinceLeader(now);
  if (said + ROUNDING >= silence * rate) return;
  world.violate("staleness", `node ${id} says its state is ${said} ms old, and has heard of nobody for ${silence} ms`);
}
