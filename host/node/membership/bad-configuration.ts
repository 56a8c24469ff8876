/** Explains why the core refuses a configuration, which the core itself does not say. */

import type { MemberInfo } from "../../core/configuration.js";
import type { Plan } from "../../core/plan.js";
import { isVoter } from "./change-plan.js";

/** @param members the members of the refused configuration, including the outgoing ones of a joint one */
export function explainBadConfiguration(members: readonly MemberInfo[], plan: Plan): string {
  const { addressBytes, maxMessage, nodes } = plan;
  if (!members.some(isVoter))
    return "no voter would be left, and a cluster needs at least one: keep one, or add another first";
  const ids = members.map(({ id }) => id);
  const twice = ids.find((id, i) => ids.indexOf(id) !== i);
  if (twice !== undefined) return `node ${twice} is listed twice in the members: list each once`;
  if (ids.length > nodes) {
    return `there would be ${ids.length} members at once, and capacity.nodes is ${nodes}: have fewer, or raise it on all members`;
  }
  const encoder = new TextEncoder();
  const long = members.find(({ address = "" }) => encoder.encode(address).length > addressBytes);
  if (long !== undefined) {
    return (
      `the address of member ${long.id} is longer than capacity.addressBytes, which is ${addressBytes}: give a shorter one, or ` +
      "raise that on all members"
    );
  }
  return `the roles of a member do not go together, or the members take more than capacity.maxMessage, which is ${maxMessage} bytes`;
}
