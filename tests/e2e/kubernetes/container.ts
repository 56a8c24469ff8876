/** Runs a container's script as a process of this machine, with what the container's image, volumes and names would give it. */

import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { findProgram } from "../../../host/tools/conda.mjs";
import { MAIN } from "../../support/processes/harness.js";
import type { ControlPlane, KubeObject } from "./control-plane.js";

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string; readonly key: string } };
}

interface Mount {
  readonly name: string;
  readonly mountPath: string;
}

export interface Container {
  readonly name: string;
  readonly args?: readonly string[];
  readonly env?: readonly Variable[];
  readonly volumeMounts?: readonly Mount[];
}

/** The directory of this machine that stands for a volume, by the volume's name. */
export type Directories = ReadonlyMap<string, string>;

export interface ContainerContext {
  readonly plane: ControlPlane;
  /** The pod's name. */
  readonly pod: string;
  /** Where a node serves HTTP; undefined if none is ready. */
  readonly node: string | undefined;
  readonly directories: Directories;
}

/** A text of a container, with the paths that it has on this machine. */
export function placed(text: string, mounts: readonly Mount[] = [], directories: Directories): string {
  return mounts.reduce((found, { mountPath, name }) => {
    const path = new RegExp(`(?<![\\w.:/-])${mountPath}(?![\\w.-])`, "g");
    return found.replace(path, directories.get(name) ?? mountPath);
  }, text);
}

/** @returns what went wrong; undefined if it succeeded */
export async function runScript(container: Container, around: ContainerContext): Promise<string | undefined> {
  const { directories, node, plane, pod } = around;
  for (const directory of directories.values()) mkdirSync(directory, { recursive: true });
  // What the images have on their paths.
  const programs = join(plane.directory, "programs");
  mkdirSync(programs, { recursive: true });
  writeFileSync(join(programs, "metalraft"), `#!/bin/sh\nexec node "${MAIN}" "$@"\n`, { mode: 0o755 });
  const path = [programs, process.env["PATH"], dirname(findProgram("rclone") ?? "")].join(delimiter);
  const env: NodeJS.ProcessEnv = { PATH: path };
  for (const { name, value, valueFrom } of container.env ?? []) {
    const { secretKeyRef } = valueFrom ?? {};
    // Of the pod's fields, only its name is asked for.
    const found = secretKeyRef === undefined ? (value ?? (valueFrom ? pod : "")) : await secretOf(plane, secretKeyRef);
    env[name] = placed(found, container.volumeMounts, directories);
  }
  const script = placed((container.args ?? []).join(" "), container.volumeMounts, directories);
  const reached = script.replaceAll(/--node \S+/g, `--node ${node}`);
  return promisify(execFile)("sh", ["-c", reached], { env }).then(() => undefined, String);
}

async function secretOf(plane: ControlPlane, { key, name }: { readonly name: string; readonly key: string }) {
  const path = `/api/v1/namespaces/default/secrets/${name}`;
  const secret = await plane.ask<KubeObject & { readonly data: Readonly<Record<string, string>> }>("GET", path);
  const value = secret?.data[key];
  if (value === undefined) throw new Error(`the secret ${name} has no ${key}`);
  return Buffer.from(value, "base64").toString();
}
