/**
 * A real Kubernetes without machines: its API server and the controllers that a StatefulSet needs. Its own store is a MetalRaft, in
 * memory unless another one is given.
 */

import { execFile, spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { startServer } from "../../../host/server/index.js";
import { findProgram } from "../../../host/tools/conda.mjs";
import type { CredentialFiles } from "../../../host/transport/tls/credentials.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePort } from "../../support/processes/ports.js";

const TOKEN = "administrator";
const HOST = "127.0.0.1";
const CONTROLLERS = [
  ...["statefulset-controller", "persistentvolumeclaim-protection-controller", "garbage-collector-controller"],
  ...["disruption-controller", "serviceaccount-controller", "job-controller"],
];

/** Where the API server keeps its objects. */
export interface ObjectStore {
  /** The addresses of the nodes. */
  readonly urls: readonly string[];
  /** As whom it speaks to nodes with TLS. */
  readonly files?: CredentialFiles;
}

/** An object of Kubernetes, as far as all have it. */
export interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
}

function programPath(name: string): string {
  const path = findProgram(name);
  if (path === undefined) throw new Error(`${name} is missing: \`npm test kubernetes\` says how to install it`);
  return path;
}

async function storeInMemory(): Promise<ObjectStore> {
  const server = await startServer();
  onTestFinished(() => server.stop());
  return { urls: [server.url] };
}

export class ControlPlane {
  readonly directory = temporaryDirectory();
  /** Where `kubectl proxy` answers as an administrator, and as the account of the chart's pods. */
  readonly url: string;
  readonly #kubeconfig = join(this.directory, "kubeconfig");

  private constructor(
    private readonly port: number,
    proxyPort: number,
  ) {
    this.url = `http://${HOST}:${proxyPort}`;
  }

  static async start(store?: ObjectStore): Promise<ControlPlane> {
    const plane = new ControlPlane(await freePort(), await freePort());
    plane.#startApiServer(store ?? (await storeInMemory()));
    plane.#writeKubeconfig();
    await eventually("the API server", async () => {
      const { stdout } = await plane.kubectl("get", "--raw", "/readyz").catch(() => ({ stdout: "" }));
      return stdout.startsWith("ok") ? true : undefined;
    });
    plane.#spawn("kube-controller-manager", [
      ...["--kubeconfig", plane.#kubeconfig, "--leader-elect=false", "--secure-port=0"],
      `--controllers=${CONTROLLERS.join()}`,
    ]);
    await plane.proxy(Number(new URL(plane.url).port));
    return plane;
  }

  kubectl(...args: readonly string[]): Promise<{ readonly stdout: string; readonly stderr: string }> {
    return promisify(execFile)(programPath("kubectl"), ["--kubeconfig", this.#kubeconfig, ...args]);
  }

  helm(...args: readonly string[]): Promise<{ readonly stdout: string; readonly stderr: string }> {
    return promisify(execFile)(programPath("helm"), [...args, "--kubeconfig", this.#kubeconfig]);
  }

  /** Serves the API without a password on a port of this machine; with an account, as that account. */
  async proxy(port: number, account?: string): Promise<string> {
    const as = account === undefined ? [] : ["--as", `system:serviceaccount:default:${account}`];
    this.#spawn("kubectl", ["--kubeconfig", this.#kubeconfig, "proxy", "--port", `${port}`, ...as]);
    const url = `http://${HOST}:${port}`;
    await eventually("kubectl proxy", () => fetch(`${url}/version`).catch(() => undefined));
    return url;
  }

  /** Asks the API; undefined when there is no such object. */
  async ask<T>(method: string, path: string, body?: object): Promise<T | undefined> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const reply = await fetch(`${this.url}${path}`, {
      method,
      headers: { "content-type": type },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await reply.text();
    if (reply.status === 404) return undefined;
    if (!reply.ok) throw new Error(`${method} ${path}: ${reply.status} ${text}`);
    return JSON.parse(text);
  }

  async list<T extends KubeObject>(kind: string): Promise<readonly T[]> {
    return (await this.ask<{ items: T[] }>("GET", `/api/v1/namespaces/default/${kind}`))?.items ?? [];
  }

  #startApiServer({ files, urls }: ObjectStore): void {
    const key = join(this.directory, "accounts.key");
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(key, privateKey.export({ type: "pkcs8", format: "pem" }));
    const tokens = join(this.directory, "tokens.csv");
    writeFileSync(tokens, `${TOKEN},administrator,1,system:masters\n`);
    this.#spawn("kube-apiserver", [
      ...["--etcd-servers", urls.join(), "--bind-address", HOST, "--advertise-address", HOST],
      ...(files === undefined
        ? []
        : ["--etcd-cafile", files.ca, "--etcd-certfile", files.cert ?? "", "--etcd-keyfile", files.key ?? ""]),
      ...["--secure-port", `${this.port}`, "--cert-dir", this.directory, "--token-auth-file", tokens],
      ...["--service-account-issuer", "https://kubernetes.default.svc", "--service-account-key-file", key],
      ...["--service-account-signing-key-file", key, "--service-cluster-ip-range", "10.96.0.0/24"],
      ...["--authorization-mode", "RBAC", "--endpoint-reconciler-type", "none"],
    ]);
  }

  #writeKubeconfig(): void {
    const cluster = { server: `https://${HOST}:${this.port}`, "insecure-skip-tls-verify": true };
    const config = {
      apiVersion: "v1",
      kind: "Config",
      "current-context": "test",
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token: TOKEN } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    };
    writeFileSync(this.#kubeconfig, JSON.stringify(config));
  }

  /** Starts a program that runs until the test ends. Its last lines are shown if the test fails. */
  #spawn(program: string, args: readonly string[]): void {
    const log = join(this.directory, `${program}.log`);
    const output = openSync(log, "a");
    const child = spawn(programPath(program), args, { stdio: ["ignore", output, output] });
    closeSync(output);
    const ended = new Promise<void>((resolve) => {
      child.once("error", () => resolve());
      child.once("exit", () => resolve());
    });
    onTestFinished(async ({ task }) => {
      child.kill("SIGKILL");
      await ended;
      if (task.result?.state !== "fail") return;
      const lines = readFileSync(log, "utf8").split("\n").slice(-30).join("\n");
      process.stderr.write(`--- ${program} ${args.join(" ")}\n${lines}\n`);
    });
  }
}
