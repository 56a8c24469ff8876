/** The bundles with which a member has been started. Each has a directory in `bundles/` of the data directory, named by its digest. */

import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { reasonOf } from "../../base/fs-errors.js";
import { shortList } from "../../base/short-list.js";
import {
  BundleCopyError,
  BundleError,
  isDigest,
  readBundle,
  removeBundle,
  writeBundle,
} from "../../machine/bundle/format.js";
import { BundleLoadError, type LoadOptions, loadBundle, runBundle } from "../../machine/bundle/load.js";
import type { Machine } from "../../machine/machine.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { BundleCodeError, type KeptBundles, type OpenBundles } from "../state/bundles.js";

const BUILD_HINT = "Build it again with metalraft bundle, and deploy the whole directory";
const MAX_NAMED = 5;

/**
 * Checks the bundle of a start, before anything is written.
 * @param program the machine as the application has imported it
 * @throws {BundleError}
 */
export async function prepareBundle(directory: string, program: Machine): Promise<OpenBundles> {
  const bundle = await readBundle(directory).catch((cause: unknown) => {
    const hint = cause instanceof BundleCopyError ? "" : `. ${BUILD_HINT}`;
    throw new BundleError(`the bundle in ${directory} cannot be used: ${reasonOf(cause)}${hint}`, { cause });
  });
  const options = { application: directory, name: program.name };
  return async (data) => {
    // The kept copy runs, because a deployment may replace the original while this process needs its files.
    const kept = data === undefined ? directory : join(data, "bundles", bundle.digest);
    const isIntact = (await readBundle(kept).catch(() => undefined))?.digest === bundle.digest;
    if (data !== undefined) await (isIntact ? new NodeFileSystem().syncFolder(kept) : writeBundle(kept, bundle));
    try {
      const machine = await runBundle(bundle, kept, options);
      const difference = findDifference(program, machine);
      if (difference !== undefined)
        throw new BundleError(
          `the bundle in ${directory} is not of this program: ${difference}. Build it again with metalraft bundle, from the same sources as the server, and deploy both`,
        );
      const bundles = keptBundlesIn(data, options);
      const damaged = new Map<string, unknown>();
      for (const digest of bundles.digests.filter((each) => each !== bundle.digest))
        await readBundle(join(dirname(kept), digest)).catch((error: unknown) => damaged.set(digest, error));
      return { machine, bundles: { ...bundles, damaged } };
    } catch (error) {
      if (data !== undefined && !isIntact) removeBundle(kept);
      throw error;
    }
  };
}

export function keptBundlesIn(data: string | undefined, options: LoadOptions): KeptBundles {
  const root = join(data ?? "", "bundles");
  return {
    digests: data !== undefined && existsSync(root) ? readdirSync(root).filter(isDigest) : [],
    async load(digest) {
      const machine = await loadBundle(join(root, digest), { ...options, isEarlier: true }).catch((cause: unknown) => {
        throw cause instanceof BundleLoadError ? new BundleCodeError(cause.message, { cause }) : cause;
      });
      if (machine.bundle !== digest) throw new BundleError(`${join(root, digest)} holds bundle ${machine.bundle}`);
      return machine;
    },
    remove: (digest) => removeBundle(join(root, digest)),
  };
}

/** Says how a bundle differs from the program in name, version or handlers, on which the program's types rest. */
export function findDifference(program: Machine, bundled: Machine): string | undefined {
  if (program.name !== bundled.name) return `it has machine "${bundled.name}", and not "${program.name}"`;
  if (program.version !== bundled.version) return `it has version ${bundled.version}, and not ${program.version}`;
  for (const kind of ["commands", "queries"] as const) {
    const [wanted, found] = [Object.keys(program[kind]), Object.keys(bundled[kind])];
    const names = [...wanted, ...found].filter((name) => wanted.includes(name) !== found.includes(name));
    if (names.length > 0) return `they differ in the ${kind} ${shortList(names, ", ", MAX_NAMED)}`;
  }
  return undefined;
}
