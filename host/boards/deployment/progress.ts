/** The progress of a deployment, for programs and in words. */

import type { NodeId } from "../../traits/transport.js";

const MEANINGS = {
  unreachable: "does not respond: switch it on, or remove it",
  waiting: "has not begun",
  fetching: "fetches the file",
  ready: "has the file",
  switched: "has switched",
  "needs-flashing": "has no slots, no key, or the engine wasm2c: flash it with the file",
  "too-large": "refuses the file, which is larger than its slot",
  "no-room": "refuses the file, for which it has too little RAM: make the machine smaller, or flash the boards with it",
  invalid: "refuses the file, which it cannot load: if it is a board with older firmware, flash it and deploy again",
  "flash-failed": "cannot store the file",
} as const;

/** How far one member has come in a deployment. */
export interface MemberProgress {
  readonly id: NodeId;
  /** The member's state. With "too-large", "no-room", "invalid" and "flash-failed", it has refused the file. */
  readonly state:
    | "unreachable"
    | "waiting"
    | "fetching"
    | "ready"
    | "switched"
    | "needs-flashing"
    | "too-large"
    | "no-room"
    | "invalid"
    | "flash-failed";
  readonly receivedBytes: number;
}

/** The file that is being deployed, and how far each member has come. */
export interface DeploymentProgress {
  /** The file's identity, version and length. */
  readonly sha256: string;
  readonly version: number;
  readonly bytes: number;
  /**
   * A warning for each command or query that the new file changes or removes. C code that makes such a call has to be
   * flashed again.
   */
  readonly warnings: readonly string[];
  readonly members: readonly MemberProgress[];
  /** Set if the cluster ran the file before the call. */
  readonly wasRunning?: true;
}

/** A deployment failed, or has not completed yet. */
export class DeploymentError extends Error {
  override readonly name = "DeploymentError";

  /** @param code "pending" means that the deployment may still complete; the other codes are final */
  constructor(
    readonly code: "no-key" | "refused" | "replaced" | "pending",
    message: string,
    readonly progress?: DeploymentProgress,
  ) {
    super(message);
  }
}

export const isRefusal = ({ state }: MemberProgress) =>
  ["too-large", "no-room", "invalid", "flash-failed"].includes(state);

/** A member's state, without the share of the file that it has. */
export const describeState = ({ id, state }: MemberProgress) => `node ${id} ${MEANINGS[state]}`;

/** After the cluster's switch: a sentence for each member that has not shown its own. */
export function describeUnswitched({ members }: Pick<DeploymentProgress, "members">): string[] {
  return members
    .filter(({ state }) => state !== "switched")
    .map(({ id, state }) => `node ${id} has not switched, so check its console. It ${MEANINGS[state]}`);
}

/** A line for each member. */
export function describeProgress({ bytes, members }: Pick<DeploymentProgress, "bytes" | "members">): string[] {
  return members.map((member) => {
    const share = member.state === "fetching" ? `: ${Math.floor((100 * member.receivedBytes) / bytes)}%` : "";
    return `${describeState(member)}${share}`;
  });
}
