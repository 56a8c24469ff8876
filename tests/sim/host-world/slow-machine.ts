/** A machine on which some commands take several ticks. */

import type { KvResult } from "../../../host/kv/machine.js";
import type { AppliesInSteps, EntryPosition } from "../../../host/traits/machine.js";
import type { HostMachine } from "../../../sim/host-world/kv/checked-kv-machine.js";

export class SlowMachine implements HostMachine, AppliesInSteps<KvResult> {
  #held: { readonly command: Uint8Array; readonly position: EntryPosition } | undefined;
  #steps = 0;

  constructor(private readonly inner: HostMachine) {}

  apply(command: Uint8Array, position: EntryPosition): KvResult {
    if (this.isBusy) throw new Error(`command ${position.index} is applied before the one before it is complete`);
    const { index } = position;
    if (index % 3 !== 0) return this.inner.apply(command, position);
    this.#held = { command: new Uint8Array(command), position };
    this.#steps = index % 15 === 0 ? 300 : 1 + (index % 4);
    return { kind: "rejected", index, reason: "what a command that is not complete returns is ignored" };
  }

  get isBusy(): boolean {
    return this.#held !== undefined;
  }

  proceed(): KvResult | undefined {
    const held = this.#held;
    if (held === undefined) throw new Error("there is nothing to continue with");
    if (--this.#steps > 0) return undefined;
    this.#held = undefined;
    return this.inner.apply(held.command, held.position);
  }

  digest(): string {
    return this.inner.digest();
  }

  get(key: string): ReturnType<HostMachine["get"]> {
    return this.inner.get(key);
  }

  restore(snapshot: Uint8Array): void {
    this.#held = undefined;
    this.inner.restore(snapshot);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.inner.snapshot();
  }
}
