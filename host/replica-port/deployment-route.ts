/** The routes of `metalraft machine deploy`. A deployment outlasts a request, so PUT begins it, and GET reports its progress. */

import * as v from "#included/valibot";
import { reasonOf } from "../base/fs-errors.js";
import type { BoardMember } from "../boards/board-member.js";
import type { DeploymentProgress } from "../boards/deployment/progress.js";
import { badRequest, HttpError } from "../http/http-error.js";
import { jsonResponse } from "../http/response.js";
import type { RequestContext, Route } from "../port/net/http/route.js";

export const DEPLOYMENT_PATH = "/v1/deployment";
export const MACHINE_PATH = "/v1/machine";
/** The maximum request body: room for the longest machine file, in base64. */
const MAX_BODY_BYTES = 256 << 10;

const requestSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    file: v.pipe(v.string(), v.base64()),
    timeout: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
  }),
);

/** The latest deployment through this port. */
export interface DeploymentBody {
  /** Counts the deployments through this port. */
  readonly number: number;
  state: "running" | "switched" | "failed";
  progress?: DeploymentProgress;
  /** Why the deployment has failed. */
  message?: string;
}

/** The machine that the cluster runs. `file` is in base64, and is missing if the member does not have the whole file. */
export const machineSchema = v.object({ sha256: v.string(), file: v.optional(v.string()) });

/** Returns further warnings about a file that has passed verification. */
export type FileCheck = (file: Uint8Array) => readonly string[];

export function machineRoute(member: Pick<BoardMember, "catchUp" | "runningFile">): Route {
  const GET = async () => {
    await member.catchUp();
    const { bytes, sha256 } = member.runningFile;
    return jsonResponse(200, { sha256, file: bytes && Buffer.from(bytes).toString("base64") });
  };
  return { name: "machine", path: MACHINE_PATH, methods: { GET } };
}

export function deploymentRoute(member: Pick<BoardMember, "deploy">, check: FileCheck = () => []): Route {
  let latest: DeploymentBody | undefined;
  const begin = async (context: RequestContext) => {
    const body = await context.readBody({ what: "a deployment", maxBytes: MAX_BODY_BYTES });
    const { output, success } = v.safeParse(requestSchema, body.toString());
    if (!success) throw badRequest('give {"file": the .wasm file in base64}, and perhaps a "timeout" in ms');
    const deployment: DeploymentBody = { number: (latest?.number ?? 0) + 1, state: "running" };
    const file = Buffer.from(output.file, "base64");
    const checked = (progress: DeploymentProgress) => ({
      ...progress,
      warnings: [...progress.warnings, ...check(file)],
    });
    const onProgress = (progress: DeploymentProgress) => Object.assign(deployment, { progress: checked(progress) });
    latest = deployment;
    member.deploy(file, { onProgress, timeout: output.timeout }).then(
      (progress) => Object.assign(deployment, { state: "switched", progress: checked(progress) }),
      (error: unknown) => Object.assign(deployment, { state: "failed", message: reasonOf(error) }),
    );
    return jsonResponse(200, deployment);
  };
  const report = () => {
    if (latest === undefined) throw new HttpError(404, "not found", "this port has begun no deployment", true);
    return jsonResponse(200, latest);
  };
  return { name: "deployment", path: DEPLOYMENT_PATH, methods: { PUT: begin, GET: report } };
}
