/** The client of Kubernetes' API, as the pod's service account. It reads and sets the number of replicas, finds and deletes claims, and keeps the cluster marker. */

import { readFile } from "node:fs/promises";
import { type IncomingMessage, request as plainRequest } from "node:http";
import { request as tlsRequest } from "node:https";
import { join } from "node:path";
import type { Logger } from "#included/pino";
import * as v from "#included/valibot";
import { reasonOf } from "../../base/fs-errors.js";
import { SERVER_CAPACITY } from "../../core/plan.js";
import type { MarkerStore } from "../../server/pod/cluster-marker.js";
import type { DormantClaim } from "../../server/pod/pod.js";
import type { StatefulSet } from "../../server/pod/stateful-set.js";
import { expectSafeTlsClient } from "../../transport/tls/trust.js";
import { variable } from "../process/environment.js";

/** Where a pod finds its service account. */
const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const TIMEOUT_MS = 5000;
const MAX_RESPONSE_BYTES = 1 << 20;
/** The annotation of the ConfigMap that holds the cluster marker. */
const MARKER = "metalraft/cluster";
/** The annotation of the StatefulSet that has pods delete their claims after a scale-down, if it is "Delete". */
const WHEN_SCALED = "metalraft/when-scaled";

/** The API group and the path of each kind of object. */
const RESOURCES = {
  StatefulSet: ["apis/apps/v1", "statefulsets", ""],
  "scale of the StatefulSet": ["apis/apps/v1", "statefulsets", "/scale"],
  ConfigMap: ["api/v1", "configmaps", ""],
  PersistentVolumeClaim: ["api/v1", "persistentvolumeclaims", ""],
} as const;

const annotations = v.optional(v.record(v.string(), v.string()), {});
const statefulSetSchema = v.object({
  metadata: v.optional(v.object({ annotations, generation: v.optional(v.number(), 1) }), {}),
  spec: v.object({
    replicas: v.optional(v.number(), 1),
    volumeClaimTemplates: v.optional(v.array(v.object({ metadata: v.object({ name: v.string() }) })), []),
  }),
});
const configMapSchema = v.object({ metadata: v.object({ annotations }) });

export interface KubernetesAccess {
  /** The API server, as https://host:port. Over http: no token is sent. */
  readonly url: string;
  readonly namespace: string;
  /** The directory with `token` and `ca.crt`. */
  readonly account: string;
}

interface ApiRequest {
  readonly kind: keyof typeof RESOURCES;
  readonly name: string;
  /** The request's verb. Default: "get". */
  readonly verb?: "get" | "patch" | "delete";
  /** A JSON merge patch, or the operations of a JSON patch. */
  readonly patch?: object;
  /** The request's time limit, in ms. */
  readonly timeout?: number | undefined;
}

class ApiError extends Error {
  constructor(
    readonly status: number | undefined,
    message: string,
  ) {
    super(message);
  }
}

/** The pod's access to Kubernetes' API; undefined outside of Kubernetes, and in a pod without a service account. */
export async function findKubernetes(): Promise<KubernetesAccess | undefined> {
  const host = variable("KUBERNETES_SERVICE_HOST");
  const port = variable("KUBERNETES_SERVICE_PORT") ?? "443";
  if (host === undefined) return undefined;
  const namespace = await readFile(join(SERVICE_ACCOUNT, "namespace"), "utf8").catch(() => undefined);
  if (namespace === undefined) return undefined;
  const url = `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
  return { url, namespace: namespace.trim(), account: SERVICE_ACCOUNT };
}

/** A function that reads a StatefulSet's `spec.replicas`, or gives undefined if Kubernetes does not say. */
export function replicasReader(access: KubernetesAccess, name: string, log: Logger) {
  const attempt = warningOnce(log, "cannot ask Kubernetes how many pods there should be");
  return (timeout?: number): Promise<number | undefined> =>
    attempt(
      async () => v.parse(statefulSetSchema, await send(access, { kind: "StatefulSet", name, timeout })).spec.replicas,
    );
}

/** A function that sets a StatefulSet's number of pods, unless somebody else has changed it. */
export function scaler(access: KubernetesAccess, name: string, log: Logger) {
  const attempt = warningOnce(log, "cannot revert the scale-down");
  return async (from: number, to: number): Promise<boolean> => {
    const patch = [
      { op: "test", path: "/spec/replicas", value: from },
      { op: "replace", path: "/spec/replicas", value: to },
    ];
    const scale = await attempt(() => send(access, { kind: "scale of the StatefulSet", name, verb: "patch", patch }));
    return v.is(v.object({ spec: v.object({ replicas: v.literal(to) }) }), scale);
  };
}

/** A function that finds the claims of a StatefulSet's pods beyond a number: see `PodOptions.dormantClaims`. */
export function claimsReader(access: KubernetesAccess, set: string, log: Logger) {
  const attempt = warningOnce(log, "cannot ask Kubernetes which pods have volumes");
  const look = ({ name }: DormantClaim) =>
    send(access, { kind: "PersistentVolumeClaim", name }).then(
      () => "present" as const,
      (error: unknown) => {
        if (!(error instanceof ApiError) || (error.status !== 403 && error.status !== 404)) throw error;
        return error.status === 403 ? "forbidden" : "absent";
      },
    );
  return (replicas: number): Promise<readonly DormantClaim[] | "forbidden" | undefined> =>
    attempt(async () => {
      const { metadata, spec } = v.parse(statefulSetSchema, await send(access, { kind: "StatefulSet", name: set }));
      const ordinals = Array.from({ length: SERVER_CAPACITY.nodes }, (_, ordinal) => ordinal).slice(replicas);
      const claims = ordinals.flatMap((ordinal) => claimsOf(spec, set, ordinal).map((name) => ({ name, ordinal })));
      const states = await Promise.all(claims.map(look));
      const present = claims.filter((_, at) => states[at] === "present");
      // A StatefulSet that was never changed has never had more pods.
      return present.length === 0 && states.includes("forbidden") && metadata.generation > 1 ? "forbidden" : present;
    });
}

/**
 * A function that deletes this pod's claims, if the pod is scaled away and the StatefulSet's annotation says so. Kubernetes' own policy
 * would also delete those of a pod that is still a member. The volume stays until the pod has ended.
 */
export function claimsDeleter(access: KubernetesAccess, set: StatefulSet, log: Logger) {
  const attempt = warningOnce(log, "cannot delete the claim of this pod, which the cluster no longer needs");
  return (): Promise<void> =>
    attempt(async () => {
      const { metadata, spec } = v.parse(
        statefulSetSchema,
        await send(access, { kind: "StatefulSet", name: set.name }),
      );
      if (metadata.annotations[WHEN_SCALED] !== "Delete" || !set.isSurplus(set.ordinal, spec.replicas)) return;
      const claims = claimsOf(spec, set.name, set.ordinal);
      for (const name of claims) await send(access, { kind: "PersistentVolumeClaim", name, verb: "delete" });
      log.info({ claims }, "deleted the claim of this pod, which the cluster no longer needs");
    });
}

function claimsOf(spec: v.InferOutput<typeof statefulSetSchema>["spec"], set: string, ordinal: number): string[] {
  return spec.volumeClaimTemplates.map(({ metadata }) => `${metadata.name}-${set}-${ordinal}`);
}

/** The cluster marker as an annotation of a ConfigMap, which must exist. */
export function configMapMarker(access: KubernetesAccess, name: string, log: Logger): MarkerStore {
  const target = { kind: "ConfigMap", name } as const;
  const reading = warningOnce(log, "cannot ask Kubernetes whether this StatefulSet has had a cluster");
  const writing = warningOnce(log, "cannot record in Kubernetes that this StatefulSet has a cluster");
  return {
    read: () =>
      reading(async () => v.parse(configMapSchema, await send(access, target)).metadata.annotations[MARKER] ?? ""),
    write: async (text) => {
      await writing(() =>
        send(access, { ...target, verb: "patch", patch: { metadata: { annotations: { [MARKER]: text } } } }),
      );
    },
    clearCommand: `kubectl --namespace ${access.namespace} annotate configmap ${name} ${MARKER}-`,
  };
}

/** A function that runs an action, and turns its failure into undefined. The same reason is logged only once in a row. */
function warningOnce(log: Logger, message: string) {
  let lastReason = "";
  return async <Result>(action: () => Promise<Result>): Promise<Result | undefined> => {
    try {
      const result = await action();
      lastReason = "";
      return result;
    } catch (error) {
      const reason = reasonOf(error);
      if (reason !== lastReason) log.warn({ reason }, message);
      lastReason = reason;
      return undefined;
    }
  };
}

/** Sends a request to Kubernetes' API, and resolves with the object. Rejects with a message for operators. */
async function send({ account, namespace, url }: KubernetesAccess, request: ApiRequest): Promise<unknown> {
  const { kind, name, patch, timeout = TIMEOUT_MS, verb = "get" } = request;
  const [group, resource, subresource] = RESOURCES[kind];
  const path = `/${group}/namespaces/${encodeURIComponent(namespace)}/${resource}/${encodeURIComponent(name)}${subresource}`;
  const target = new URL(path, url);
  const isSecure = target.protocol === "https:";
  if (isSecure) expectSafeTlsClient();
  // Read each time: Kubernetes renews the token.
  const token = isSecure ? (await readFile(join(account, "token"), "utf8")).trim() : undefined;
  const ca = isSecure ? await readFile(join(account, "ca.crt")) : undefined;
  const method = verb.toUpperCase();
  const headers = {
    accept: "application/json",
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(patch !== undefined && { "content-type": `application/${Array.isArray(patch) ? "json" : "merge"}-patch+json` }),
  };
  const options = { method, headers, signal: AbortSignal.timeout(timeout), ...(ca !== undefined && { ca }) };
  const text = await new Promise<string>((resolve, reject) => {
    const onResponse = (response: IncomingMessage) => {
      let body = "";
      response.setEncoding("utf8").on("data", (part: string) => {
        body += part;
        if (body.length > MAX_RESPONSE_BYTES) response.destroy(new Error("an answer that is far too long"));
      });
      response.once("error", reject).once("end", () => {
        if (response.statusCode === 200) resolve(body);
        else reject(new ApiError(response.statusCode, errorText(response.statusCode, namespace, request)));
      });
    };
    const sent = isSecure ? tlsRequest(target, options, onResponse) : plainRequest(target, options, onResponse);
    sent.once("error", reject).end(patch && JSON.stringify(patch));
  });
  return JSON.parse(text);
}

function errorText(status: number | undefined, namespace: string, { kind, name, verb = "get" }: ApiRequest): string {
  if (status === 401 || status === 403) {
    return `the pod's service account may not ${verb} the ${kind} ${name} in ${namespace}: allow it with a Role`;
  }
  if (status === 404) return `there is no ${kind} ${name} in ${namespace}`;
  return `the API server answers with status ${status}`;
}
