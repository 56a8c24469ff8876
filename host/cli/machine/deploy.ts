/** `metalraft machine deploy`: brings a file to all members of a cluster of boards, through the port of a Node member. */

import { readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { Command } from "#included/commander";
import { describeProgress } from "../../boards/deployment/progress.js";
import { AdminClient, type AdminRequest, failureOf } from "../../client/admin-client.js";
import { DEPLOYMENT_PATH, type DeploymentBody } from "../../server/replica/deployment-route.js";
import { loadMachine } from "../../wasm-machine/wasm-machine.js";
import { type AdminFlags, addAdminFlags, nodesOf } from "../admin/flags.js";
import { say, sayJson, tell, UsageError } from "../process/output.js";

const POLL_MS = 250;

const HELP = `
Example:
  metalraft machine build door.ts -o v2.wasm --previous door.wasm
  metalraft machine deploy v2.wasm --node 127.0.0.1:8201

--node is the port of metalraft machine serve, or of metalraft boards. All members switch at one index, once each has the file.
After --timeout, the deployment goes on without this command. Deploying the running file withdraws it.`;

export function deployCommand(): Command {
  const command = new Command("deploy")
    .description("bring a new version to all members of a cluster of boards, without flashing")
    .argument("<file>", "the .wasm file, built with --previous");
  return addAdminFlags(command).addHelpText("after", HELP).action(runDeploy);
}

async function runDeploy(file: string, flags: AdminFlags): Promise<void> {
  await loadMachine(file);
  const client = new AdminClient(nodesOf(flags));
  const body = { file: await readFile(file, "base64"), timeout: flags.timeout * 1000 };
  const { number } = await send(client, { method: "PUT", body });
  const shown = new Map<string, string>();
  const show = (subject: string, line: string) => {
    if (shown.get(subject) !== line) tell(line);
    shown.set(subject, line);
  };
  for (; ; await pause(POLL_MS)) {
    const { message, progress, state, ...latest } = await send(client, { method: "GET" });
    if (latest.number !== number) throw new UsageError("another deployment has replaced this one");
    for (const warning of progress?.warnings ?? []) show(warning, `warning: ${warning}`);
    for (const [at, line] of (progress ? describeProgress(progress) : []).entries()) show(`${at}`, line);
    if (state === "failed") throw new UsageError(`${file}: ${message}`);
    if (state === "running") continue;
    if (flags.json === true) sayJson(progress);
    else say(`the cluster runs version ${progress?.version}, sha256 ${progress?.sha256}`);
    return;
  }
}

async function send(client: AdminClient, request: Omit<AdminRequest, "path">): Promise<DeploymentBody> {
  const reply = await client.send({ ...request, path: DEPLOYMENT_PATH });
  if (reply.kind === "done") return reply.body as DeploymentBody;
  if (reply.kind === "refused" && reply.status === 404 && request.method === "PUT")
    throw new UsageError(
      "that node is no member among boards: give the address of metalraft machine serve with --node",
    );
  if (reply.kind === "refused" && reply.status === 403)
    tell("for deployments, start metalraft machine serve with --admin-token, and give that secret here with --token");
  throw failureOf(reply);
}
