/** The code that a simulated member or client runs: that of this checkout, or of another one. */

import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { connectOn } from "../../../host/client/replica/connect.js";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import { defineMachine } from "../../../host/machine/plain.js";
import { ReplicaHost } from "../../../sim/host-world/replicas/host.js";
import { BenchError } from "../programs.js";

export const THIS_RELEASE = { connectOn, defineDurableMachine, defineMachine, ReplicaHost };
export type Release = typeof THIS_RELEASE;

const MODULES = [
  "host/client/replica/connect",
  "host/machine/durable",
  "host/machine/plain",
  "sim/host-world/replicas/host",
];

/** @param checkout a built checkout of 1.1.0 or later; by default this one */
export async function loadRelease(checkout: string | undefined): Promise<Release> {
  if (checkout === undefined) return THIS_RELEASE;
  const files = MODULES.map((name) => `${checkout}/dist/${name}.js`);
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new BenchError(`there is no ${missing}: give a built checkout of 1.1.0 or later`);
  return Object.assign({}, ...(await Promise.all(files.map((file) => import(pathToFileURL(file).href)))));
}
