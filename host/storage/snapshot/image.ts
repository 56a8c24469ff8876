/** The image of a snapshot, on every host: the configuration as of its index in wire form, then the machine's bytes. */

import { isInstance } from "../../base/realms.js";
import { Configuration } from "../../core/abi.js";
import { type ConfigurationInfo, configurationLength, decodeConfiguration } from "../../core/configuration.js";
import type { SnapshotInfo } from "./store.js";

export interface SnapshotImage {
  /** The configuration as of the snapshot's index, in wire form. */
  readonly configuration: Uint8Array;
  readonly members: ConfigurationInfo;
  /** The state machine's bytes. */
  readonly machine: Uint8Array;
}

/**
 * Splits an image without copying it.
 * @returns undefined if it does not begin with a complete configuration.
 * @example
 * const members = splitImage(image)?.members;
 */
export function splitImage(image: Uint8Array): SnapshotImage | undefined {
  if (image.length < Configuration.size) return undefined;
  try {
    const length = configurationLength(new DataView(image.buffer, image.byteOffset, image.byteLength), 0);
    const configuration = image.subarray(0, length);
    return { configuration, members: decodeConfiguration(configuration), machine: image.subarray(length) };
  } catch (error) {
    // The bytes end before the configuration does.
    if (isInstance(error, RangeError)) return undefined;
    throw error;
  }
}

/** A stored snapshot, and the configuration at its beginning. */
export interface KeptSnapshot extends SnapshotInfo {
  readonly configuration: Uint8Array;
}
