/** The chart, installed by Helm into a Kubernetes whose machines the test plays. */

import { fileURLToPath } from "node:url";
import type { MembersBody } from "../../../host/client/admin-body.js";
import { eventually, jsonOf, runCli } from "../../support/processes/harness.js";
import { untilTestEnds } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";
import { settledVoters } from "../../support/processes/voters.js";
import { ControlPlane, type KubeObject } from "./control-plane.js";
import { Kubelet } from "./kubelet.js";

const CHART = fileURLToPath(new URL("../../../host/deploy/chart", import.meta.url));
/** What the chart calls its StatefulSet. */
export const NAME = "demo-metalraft";

export class Release {
  readonly #flags = ["--set", "insecure=true"];

  private constructor(
    readonly plane: ControlPlane,
    readonly pods: Kubelet,
  ) {}

  static async install(...flags: readonly string[]): Promise<Release> {
    const plane = await ControlPlane.start();
    const asPods = await plane.proxy(await freePort(), NAME);
    const pods = await Kubelet.start(plane, asPods);
    untilTestEnds((hasFailed) => pods.stop(hasFailed));
    const release = new Release(plane, pods);
    await release.set("install", ...flags);
    return release;
  }

  /** Installs or upgrades, with these values beside those from before. */
  async set(command: "install" | "upgrade", ...values: readonly string[]): Promise<void> {
    this.#flags.push(...values.flatMap((value) => ["--set", value]));
    await this.plane.helm(command, "demo", CHART, ...this.#flags);
  }

  /** The voters' ids by pod, once there are so many, all pods are ready, and no change is in flight. */
  voters(count: number): Promise<Map<string, number>> {
    return eventually(`${count} voters`, async () => {
      const { ready } = this.pods;
      if (ready.length !== count) return undefined;
      const args = ["members", "--json", "--timeout", "5", ...ready.flatMap((pod) => ["--node", this.pods.http(pod)])];
      const run = await runCli(args);
      if (run.code !== 0) return undefined;
      const voters = settledVoters(jsonOf<MembersBody>(args, run), count);
      return voters && new Map(voters.map(({ id, raft }) => [`${NAME}-${raft.split(":")[0]?.at(-1)}`, id]));
    });
  }

  /** The pods' own identities: another one is another pod. */
  async podIds(): Promise<Map<string, string>> {
    const pods = await this.plane.list<KubeObject>("pods");
    return new Map(pods.map(({ metadata }) => [metadata.name, metadata.uid]));
  }
}
