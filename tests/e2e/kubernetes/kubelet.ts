/**
 * Plays the machines of a Kubernetes: takes each pod that its controllers create, runs the pod's container as a process of
 * this machine, and reports how it is, as a kubelet would. A volume claim is a directory.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { CliProcess, QUICK } from "../../support/processes/harness.js";
import type { Ending } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";
import { type Container, type Directories, placed, runScript } from "./container.js";
import type { ControlPlane, KubeObject } from "./control-plane.js";

const PODS = "/api/v1/namespaces/default/pods";
const LOOK_MS = 250;

interface Pod extends KubeObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly restartPolicy?: string;
    readonly initContainers?: readonly Container[];
    readonly containers: readonly Container[];
    readonly volumes?: readonly {
      readonly name: string;
      readonly persistentVolumeClaim?: { readonly claimName: string };
    }[];
  };
}

interface Running {
  readonly process: CliProcess;
  readonly ordinal: number;
  isReady: boolean;
  isEnding: boolean;
  hasEnded: boolean;
}

/** Asks the process to end, once. */
function end(running: Running): void {
  if (!running.isEnding) running.process.kill("SIGTERM");
  running.isEnding = true;
}

export class Kubelet {
  readonly #running = new Map<string, Running>();
  readonly #claims = new Set<string>();
  readonly #clients = new Set<string>();
  readonly #suspended = new Set<number>();
  /** The ends of the pods' processes. They come after the loop's, which would start a killed one again. */
  readonly #endings: Ending[] = [];
  #ended: Promise<void> = Promise.resolve();
  #isStopping = false;

  private constructor(
    private readonly plane: ControlPlane,
    /** Where a pod asks for its StatefulSet. */
    private readonly kubernetes: string,
    private readonly ports: { readonly raft: number; readonly http: number },
  ) {}

  static async start(plane: ControlPlane, kubernetes: string): Promise<Kubelet> {
    const raft = await freePort(2);
    const kubelet = new Kubelet(plane, kubernetes, { raft, http: raft + 1 });
    kubelet.#ended = kubelet.#run();
    return kubelet;
  }

  async stop(hasFailed: boolean): Promise<void> {
    this.#isStopping = true;
    try {
      await this.#ended;
    } finally {
      for (const ending of this.#endings) await ending(hasFailed);
    }
  }

  /** Where a pod serves HTTP. */
  http(ordinal: number): string {
    return `${this.#host(ordinal)}:${this.ports.http}`;
  }

  /** The pods that are ready now. */
  get ready(): readonly number[] {
    return [...this.#running.values()].filter(({ isReady }) => isReady).map(({ ordinal }) => ordinal);
  }

  /** Kills a pod's process, and starts no other until the returned function is called. */
  suspend(ordinal: number): () => void {
    this.#suspended.add(ordinal);
    for (const running of this.#running.values()) if (running.ordinal === ordinal) running.process.kill("SIGKILL");
    return () => void this.#suspended.delete(ordinal);
  }

  #host(ordinal: number): string {
    return `127.0.1.1${ordinal}`;
  }

  async #run(): Promise<void> {
    while (!this.#isStopping) {
      const pods = await this.plane.list<Pod>("pods");
      await Promise.all(pods.map((pod) => this.#tend(pod)));
      await this.#removeVolumes();
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  }

  async #tend(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const running = this.#running.get(uid);
    if (deletionTimestamp !== undefined) {
      if (running !== undefined && !running.hasEnded) return end(running);
      this.#running.delete(uid);
      await this.plane.ask("DELETE", `${PODS}/${name}`, { gracePeriodSeconds: 0, preconditions: { uid } });
      return;
    }
    if (pod.spec.restartPolicy === "Never") return await this.#runOnce(pod);
    if (running === undefined || running.hasEnded) return await this.#start(pod);
    const isReady = await this.#probe(running.ordinal);
    if (isReady === running.isReady) return;
    running.isReady = isReady;
    await this.#report(pod, isReady);
  }

  async #start(pod: Pod): Promise<void> {
    const { name, uid } = pod.metadata;
    const directories = await this.#directoriesOf(pod);
    const data = directories.get("data");
    if (data === undefined) return;
    if (pod.spec.nodeName === undefined) {
      const binding = { apiVersion: "v1", kind: "Binding", metadata: { name }, target: { kind: "Node", name: "here" } };
      await this.plane.ask("POST", `${PODS}/${name}/binding`, binding);
    }
    if (!(await this.#runAll(pod, pod.spec.initContainers ?? [], directories))) return;
    const ordinal = Number(name.split("-").at(-1));
    if (this.#suspended.has(ordinal)) return;
    const [container] = pod.spec.containers;
    const asked = (container?.args ?? []).map((argument) => placed(argument, container?.volumeMounts, directories));
    // What the container's own network and service account would give it.
    const place = ["--pod", name, "--kubernetes", this.kubernetes];
    const network = ["--host", "127.0.1.1{n}", "--listen", this.#host(ordinal)];
    const ports = ["--raft-port", `${this.ports.raft}`, "--http-port", `${this.ports.http}`];
    const args = [...asked, ...place, ...network, ...ports, ...QUICK];
    const literals = (container?.env ?? []).flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]]));
    const env = Object.fromEntries(literals);
    const log = join(this.plane.directory, `${name}.log`);
    const started = new CliProcess(args, { env, log, lifetime: (ending) => this.#endings.push(ending) });
    const running: Running = { process: started, ordinal, isReady: false, isEnding: false, hasEnded: false };
    void started.ended.then(() => {
      running.hasEnded = true;
      running.isReady = false;
    });
    this.#running.set(uid, running);
    await this.#report(pod, false);
  }

  /** Runs a pod that ends by itself, once there is a node if it asks one. */
  async #runOnce(pod: Pod): Promise<void> {
    const { metadata, spec } = pod;
    const containers = [...(spec.initContainers ?? []), ...spec.containers];
    const needsNode = containers.some(({ args = [] }) => args.join().includes("--node"));
    if (this.#clients.has(metadata.uid) || (needsNode && this.ready.length === 0)) return;
    this.#clients.add(metadata.uid);
    const phase = (await this.#runAll(pod, containers, await this.#directoriesOf(pod))) ? "Succeeded" : "Failed";
    await this.plane.ask("PATCH", `${PODS}/${metadata.name}/status`, { status: { phase } });
  }

  /** Runs containers one after the other, until one fails. */
  async #runAll({ metadata }: Pod, containers: readonly Container[], directories: Directories): Promise<boolean> {
    const [ready] = this.ready;
    const node = ready === undefined ? undefined : this.http(ready);
    for (const container of containers) {
      const problem = await runScript(container, { plane: this.plane, pod: metadata.name, node, directories });
      if (problem === undefined) continue;
      process.stderr.write(`--- ${metadata.name}, ${container.name}\n${problem}\n`);
      return false;
    }
    return true;
  }

  /** A directory of this machine for each volume of a pod; none for a claim that is not there yet. */
  async #directoriesOf({ metadata, spec }: Pod): Promise<Directories> {
    const directories = new Map<string, string>();
    for (const { name, persistentVolumeClaim: claim } of spec.volumes ?? []) {
      if (claim === undefined) {
        directories.set(name, join(this.plane.directory, "volumes", metadata.uid, name));
        continue;
      }
      const path = `/api/v1/namespaces/default/persistentvolumeclaims/${claim.claimName}`;
      const volume = await this.plane.ask<KubeObject>("GET", path);
      if (volume === undefined) continue;
      this.#claims.add(volume.metadata.uid);
      directories.set(name, this.directory(volume.metadata.uid));
    }
    return directories;
  }

  async #probe(ordinal: number): Promise<boolean> {
    const reply = await fetch(`http://${this.http(ordinal)}/readyz`).catch(() => undefined);
    await reply?.text();
    return reply?.ok === true;
  }

  async #report({ metadata, spec }: Pod, isReady: boolean): Promise<void> {
    const now = new Date().toISOString();
    const status = isReady ? "True" : "False";
    const containers = spec.containers.map(({ name }) => ({
      name,
      ready: isReady,
      started: true,
      restartCount: 0,
      image: "metalraft",
      imageID: "metalraft",
      state: { running: { startedAt: now } },
    }));
    const conditions = ["Ready", "ContainersReady"].map((type) => ({ type, status, lastTransitionTime: now }));
    const body = { status: { phase: "Running", conditions, containerStatuses: containers } };
    await this.plane.ask("PATCH", `${PODS}/${metadata.name}/status`, body);
  }

  /** What a claim held is gone with it. */
  async #removeVolumes(): Promise<void> {
    const claims = await this.plane.list("persistentvolumeclaims");
    const there = new Set(claims.map(({ metadata }) => metadata.uid));
    for (const uid of this.#claims) {
      if (there.has(uid)) continue;
      this.#claims.delete(uid);
      rmSync(this.directory(uid), { recursive: true, force: true });
    }
  }

  /** The directory of the claim with this uid. */
  directory(claim: string): string {
    return join(this.plane.directory, "volumes", claim);
  }
}
