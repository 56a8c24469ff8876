/** The client that reads a StatefulSet's number of replicas, as the pod's service account. */

import { readFile } from "node:fs/promises";
import { request as plainRequest } from "node:http";
import { request as tlsRequest } from "node:https";
import { join } from "node:path";
import * as v from "#included/valibot";
import { variable } from "../process/environment.js";

/** Where a pod finds its service account. */
export const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const PATIENCE_MS = 5000;
const MAX_RESPONSE_BYTES = 1 << 20;

const statefulSetSchema = v.object({ spec: v.object({ replicas: v.optional(v.number(), 1) }) });

export interface KubernetesAccess {
  /** The API server, as https://host:port. Over http: no token is sent. */
  readonly url: string;
  readonly namespace: string;
  /** The directory with `token` and `ca.crt`. */
  readonly account: string;
}

/** Undefined outside of Kubernetes, and in a pod without a service account. */
export async function findKubernetes(
  environment: NodeJS.ProcessEnv = process.env,
  account = SERVICE_ACCOUNT,
): Promise<KubernetesAccess | undefined> {
  const host = variable("KUBERNETES_SERVICE_HOST", environment);
  const port = variable("KUBERNETES_SERVICE_PORT", environment) ?? "443";
  if (host === undefined) return undefined;
  const namespace = await readFile(join(account, "namespace"), "utf8").catch(() => undefined);
  if (namespace === undefined) return undefined;
  return { url: `https://${host.includes(":") ? `[${host}]` : host}:${port}`, namespace: namespace.trim(), account };
}

/** `spec.replicas` as it is now. Rejects with a message for operators, after `patience` ms at the latest. */
export async function askReplicas(
  { account, namespace, url }: KubernetesAccess,
  name: string,
  patience = PATIENCE_MS,
): Promise<number> {
  const path = `/apis/apps/v1/namespaces/${encodeURIComponent(namespace)}/statefulsets/${encodeURIComponent(name)}`;
  const target = new URL(path, url);
  const isSafe = target.protocol === "https:";
  // Read each time: Kubernetes renews the token.
  const token = isSafe ? (await readFile(join(account, "token"), "utf8")).trim() : undefined;
  const ca = isSafe ? await readFile(join(account, "ca.crt")) : undefined;
  const headers = { accept: "application/json", ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) };
  const signal = AbortSignal.timeout(patience);
  const text = await new Promise<string>((resolve, reject) => {
    const take = (response: import("node:http").IncomingMessage) => {
      let body = "";
      response.setEncoding("utf8").on("data", (part: string) => {
        body += part;
        if (body.length > MAX_RESPONSE_BYTES) response.destroy(new Error("an answer that is far too long"));
      });
      response.once("error", reject).once("end", () => {
        if (response.statusCode === 200) resolve(body);
        else reject(new Error(errorText(response.statusCode, namespace, name)));
      });
    };
    const options = { headers, signal, ...(ca === undefined ? {} : { ca }) };
    const asked = isSafe ? tlsRequest(target, options, take) : plainRequest(target, options, take);
    asked.once("error", reject).end();
  });
  return v.parse(statefulSetSchema, JSON.parse(text)).spec.replicas;
}

function errorText(status: number | undefined, namespace: string, name: string): string {
  if (status === 401 || status === 403) {
    return `the pod's service account may not get the StatefulSet ${name} in ${namespace}: allow it with a Role`;
  }
  if (status === 404) return `there is no StatefulSet ${name} in ${namespace}`;
  return `the API server answers with status ${status}`;
}
