/** Equal code may compute other values on another platform: `**` differs between releases of Node, and `Math.sin` between processors. */

import type { RuntimePlatform } from "../../member/runtime.js";
import type { NodeId } from "../../traits/transport.js";
import { nameMembers, type ProgramContext } from "../context.js";

export interface MemberPlatform extends RuntimePlatform {
  /** The database and its release, such as "SQLite 3.53.0". */
  readonly database?: string | undefined;
}

const PARTS = ["runtime", "processor", "database"] as const;

export function platformOf({ runtime, store }: Pick<ProgramContext, "runtime" | "store">): MemberPlatform | undefined {
  return runtime.platform && { ...runtime.platform, database: store.durability?.isolation?.release() };
}

/** Says how platforms differ, as in "Node 22.9.0 on members 1, 2 and Node 24.1.0 on member 3"; empty if not. */
export function describePlatforms(platforms: ReadonlyMap<NodeId, MemberPlatform>): string {
  const sorted = [...platforms].sort(([one], [other]) => one - other);
  const describe = (part: (typeof PARTS)[number]) => {
    const values = new Set(sorted.flatMap(([, platform]) => platform[part] ?? []));
    const membersWith = (value: string) => sorted.flatMap(([id, platform]) => (platform[part] === value ? [id] : []));
    if (values.size < 2) return [];
    return [...values].map((value) => `${value} on ${nameMembers(membersWith(value))}`).join(" and ");
  };
  return PARTS.flatMap(describe).join("; ");
}

export class Platforms {
  readonly #latest = new Map<NodeId, MemberPlatform>();
  /** The last description of platforms that differed. States may be compared only after a rolling upgrade. */
  #earlier = "";

  constructor(private readonly context: ProgramContext) {}

  /** Notes the platform in a peer's status. */
  learn(peer: NodeId, { platform }: { readonly platform?: MemberPlatform | undefined }): void {
    this.#earlier = this.#describe() || this.#earlier;
    if (platform !== undefined) this.#latest.set(peer, platform);
  }

  forgetEarlier(): void {
    this.#earlier = "";
  }

  /** A clause for the notice of a difference; undefined if the platforms are not known to have differed. */
  explain(): string | undefined {
    const present = this.#describe();
    if (present !== "") return `the platforms differ (${present})`;
    return this.#earlier === "" ? undefined : `the platforms differed until a restart (${this.#earlier})`;
  }

  /** A sentence on differing platforms, to append to a notice that names another cause first; or else empty. */
  note(): string {
    const clause = this.explain();
    return clause === undefined ? "" : `. Note that ${clause}`;
  }

  #describe(): string {
    const { id, peers } = this.context;
    const own = platformOf(this.context);
    if (own === undefined) return "";
    return describePlatforms(new Map([...this.#latest].filter(([peer]) => peers().includes(peer))).set(id, own));
  }
}
