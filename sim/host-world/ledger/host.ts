/** A machine that runs the ledger, with the settings that its operator has given it. */

import type { CoreModule } from "../../../host/core/module.js";
import { LostDataError } from "../../../host/member/roster.js";
import type { Member } from "../../../host/replica/cluster/membership.js";
import type { ReplicaParts } from "../../../host/replica/parts.js";
import type { Incarnation } from "../kernel/incarnation.js";
import { addressOf } from "../kernel/network.js";
import type { MemberProcess, Program, ReplicaContext } from "../replicas/context.js";
import { ReplicaHost } from "../replicas/host.js";
import type { History } from "./history.js";
import { durableLedger, type LedgerFile, PLAIN_LEDGER } from "./machine.js";
import type { LedgerSettings } from "./settings.js";
import { type DialContext, DiallingTransport } from "./transport.js";

export interface LedgerContext extends ReplicaContext, DialContext {
  readonly settings: ReplicaContext["settings"] & LedgerSettings;
  readonly core: CoreModule;
  readonly hosts: readonly LedgerHost[];
  readonly members: readonly LedgerHost[];
  /** That of the present cluster. */
  history: History;
}

export class LedgerHost extends ReplicaHost {
  declare protected readonly world: LedgerContext;
  address = addressOf(this.id);
  /** The option `members`; undefined with `join`. */
  listed: readonly Member[] | undefined;
  /** Set for a member of an earlier cluster. */
  formerHistory: History | undefined;
  /** It has lost its volume, and must stay out. */
  isEmptied = false;
  #file: LedgerFile = { index: 0, items: [] };

  get history(): History {
    return this.formerHistory ?? this.world.history;
  }

  program({ isAlive }: MemberProcess): Program {
    const { history, id, world } = this;
    return {
      machine: world.settings.replicas.isDurable ? durableLedger(this.#file, isAlive) : PLAIN_LEDGER,
      observer: {
        applied: (command) => {
          if (!isAlive()) return;
          if (this.isEmptied) world.violate("lost data", `member ${id} has lost its data, and takes part again`);
          history.applied(id, command);
        },
      },
    };
  }

  /** Kills the process, and removes all files. */
  wipe(): void {
    this.end("kill");
    for (const name of [...this.volume.names.keys()]) this.volume.changeName({ remove: name });
    this.volume.settle();
    this.#file = { index: 0, items: [] };
  }

  protected override configure(
    { directory: _, join: __, ...parts }: ReplicaParts,
    incarnation: Incarnation,
  ): ReplicaParts {
    const { address, id, listed, world } = this;
    const contact = async () => {
      const others = world.members.filter((host) => host !== this);
      return memberOf(others.find(({ up }) => up !== undefined) ?? others[0] ?? this);
    };
    return {
      ...parts,
      ...(listed === undefined && { join: { address, contact } }),
      core: world.core,
      members: listed ?? [{ id, address }],
      transport: new DiallingTransport(world, incarnation, address, parts.record),
    };
  }

  protected override isExpected(error: unknown): boolean {
    if (!this.isEmptied || !(error instanceof LostDataError)) return super.isExpected(error);
    this.world.probe("emptied replicas refused");
    return true;
  }
}

export function memberOf({ address, id }: LedgerHost): Member {
  return { id, address };
}
