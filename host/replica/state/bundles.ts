/** The code that a member has for the bundles in its log. docs/adr/R49-bundles.md explains the design. */

import { describeError } from "../../base/fs-errors.js";
import type { Machine } from "../../machine/machine.js";

/** Stands for no code at all, in place of a bundle's digest. A restored state has it until the first activation. */
export const NO_CODE = "none";

/** The bundles with which a member has been started. Their code may crash or have effects, so each is loaded only when it is needed. */
export interface KeptBundles {
  readonly digests: readonly string[];
  /** By digest, the errors of the bundles whose files were not intact at the start. */
  readonly damaged?: ReadonlyMap<string, unknown>;
  /** Loads a kept bundle. Rejects with the reason if it cannot be run. */
  load(digest: string): Promise<Machine>;
  remove(digest: string): void;
}

/** The files of a kept bundle are intact, but its code does not load. Its message has the remedy, and another copy would not help. */
export class BundleCodeError extends Error {}

/** Stores the bundle of a start, and lists the kept ones. Call it once the data directory is locked. */
export type OpenBundles = (data: string | undefined) => Promise<{ machine: Machine; bundles: KeptBundles }>;

export interface BundleCode extends Pick<KeptBundles, "digests" | "load"> {
  /** The bundle that runs the entries from before the cluster's first bundle. Default: the member's own. */
  readonly standIn?: string | undefined;
}

/** Whether a member's own bundle may be activated. See upgrades/bundle-guard.ts. */
export type BundleState = "unchecked" | "fit" | "refused";

export function foundingError(bundle: string, cause: unknown): Error {
  const hint = "If it fails on all members, no command has run: correct it, and start them with empty data directories";
  return new Error(`initial() of bundle ${bundle} has failed: ${describeError(cause)}. ${hint}`, { cause });
}

export function bundleNeededError(): Error {
  return new Error(
    "the cluster runs bundles, and this member was started without one: " +
      'build one with metalraft bundle, and set the "bundle" option',
  );
}
