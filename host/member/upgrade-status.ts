/** The facts by which an operator follows an upgrade of MetalRaft, or the steps that turn TLS on. */

import { RELEASE } from "../base/release.js";
import type { TlsMode } from "../transport/tls/mode.js";

export interface UpgradeStatus {
  /** The release of MetalRaft that the member runs. */
  readonly release: string;
  /** The cluster version that the member's log has reached. Servers and replicas count it separately. */
  readonly clusterVersion: number;
  /** How far the member has turned TLS on towards its peers. */
  readonly tlsMode: TlsMode | "off";
}

export function upgradeStatusOf(clusterVersion: number, hasTls: boolean, mode: TlsMode = "require"): UpgradeStatus {
  return { release: RELEASE, clusterVersion, tlsMode: hasTls ? mode : "off" };
}
