/** The Node member of `metalraft boards`: a server beside the key-value store, or a member in this process beside a `.wasm` machine. */

import { join } from "node:path";
import { reasonOf } from "../../base/fs-errors.js";
import { type BoardMember, startBoardMember } from "../../boards/board-member.js";
import { RaftError } from "../../node/errors.js";
import { readMachineFile } from "../../wasm-machine/file.js";
import type { Call } from "../../wasm-machine/schema.js";
import { loadMachine, type TypedMachine } from "../../wasm-machine/wasm-machine.js";
import { LOOPBACK } from "../cluster/cluster-directory.js";
import { ClusterNode } from "../cluster/cluster-node.js";
import { clusterId } from "../flags/flags.js";
import { checkRoom, likelyPools } from "../machine/room.js";
import { serveMachine } from "../machine/serve.js";
import { UsageError } from "../process/output.js";
import { formatResult, helpOf, parseArguments } from "./call-line.js";
import { type BoardsPlan, memberDirectory } from "./plan.js";

/** ms that the server may take to stop. */
const STOP_TIMEOUT_MS = 10_000;
/** The flags that give the server the same timeouts as the boards. */
const TIMES = ["--election-timeout", "1000", "--election-jitter", "1000", "--heartbeat", "100"];

export interface NodeMember {
  /** Its address in the configuration. */
  readonly address: string;
  /**
   * Whether it follows a leader.
   * @throws {UsageError} if it has ended
   */
  hasLeader(): boolean;
  /** Carries out a line as a board's console does. A server has no console. */
  ask?(line: string): Promise<string>;
  stop(): Promise<unknown>;
}

export function startServerMember(directory: string, { cluster, datagramKey, server }: BoardsPlan): NodeMember {
  const sealed = datagramKey === undefined ? [] : ["--datagram-key", datagramKey];
  const addresses = ["--listen", `${LOOPBACK}:${server.port}`, "--http", `${LOOPBACK}:${server.http}`];
  const own = ["--id", `${server.id}`, "--cluster", cluster, "--data", memberDirectory(directory)];
  const node = new ClusterNode({
    id: server.id,
    args: ["serve", ...own, "--transport", "udp", "--join", ...addresses, ...sealed, ...TIMES],
    logFile: join(directory, "server.log"),
    onReport: () => undefined,
    onEnd: () => undefined,
  });
  return {
    address: `${LOOPBACK}:${server.port},http=${LOOPBACK}:${server.http}`,
    hasLeader() {
      if (!node.running) throw new UsageError(`the server has ended:\n${node.tail().join("\n")}`);
      return node.leader !== 0;
    },
    stop: () => node.stop(STOP_TIMEOUT_MS),
  };
}

export async function startMachineMember(
  directory: string,
  plan: BoardsPlan,
  { file, name }: { readonly file: string; readonly name: string },
  log: (line: string) => void,
): Promise<NodeMember> {
  const { datagramKey, server } = plan;
  const address = `${LOOPBACK}:${server.port}`;
  const machine = await loadMachine<TypedMachine>(file);
  const member = await startBoardMember(machine, {
    id: server.id,
    cluster: clusterId(plan.cluster),
    listen: address,
    data: memberDirectory(directory),
    ...(datagramKey === undefined ? {} : { keyFile: datagramKey }),
    onFailure: (error) => log(error.message),
    onNotice: ({ kind, message }) => {
      if (["refused", "machine", "corrupt"].includes(kind)) log(message);
    },
  });
  // Emulated boards have far more RAM than a chip.
  const checkFile = (bytes: Uint8Array) => checkRoom(readMachineFile(bytes), ...likelyPools(machine.program.file));
  const options = { listen: `${LOOPBACK}:${server.http}`, admin: true };
  const served = await serveMachine(member, name, options, checkFile).catch(async (error) => {
    await member.stop();
    throw error;
  });
  return {
    address,
    hasLeader: () => member.node.status.leader !== 0,
    ask: (line) => consoleLine(member, member.calls, line).catch(failureLine),
    stop: () => served.stop().finally(() => member.stop()),
  };
}

async function callLine(member: BoardMember<TypedMachine>, calls: readonly Call[], line: string): Promise<string> {
  const [, verb = "propose", name = "", text = ""] = /^(?:(propose|query|local) +)?(\S*)(.*)$/.exec(line) ?? [];
  const call = calls.find((each) => each.name === name && (verb === "propose" || each.kind === "query"));
  if (call === undefined && name === "help") return `${helpOf(calls)}; also local QUERY, status`;
  if (call === undefined) return `refused: there are ${calls.map((each) => each.name).join(", ")}, local QUERY, status`;
  const input = parseArguments(call, text);
  if (call.kind === "command") return `ok ${formatResult(call, await member.commands[name]?.(input))}`.trimEnd();
  const consistency = verb === "local" ? "local" : "linearizable";
  return `value ${formatResult(call, await member.queries[name]?.(input, { consistency }))}`;
}

async function consoleLine(member: BoardMember<TypedMachine>, calls: readonly Call[], line: string): Promise<string> {
  if (calls.length > 0 && line !== "status") return callLine(member, calls, line);
  const [, verb, text = ""] = /^(\S*) ?(.*)$/.exec(line) ?? [];
  if (verb === "propose") return `ok ${await member.propose(text)}`;
  if (verb === "query") return `value ${await member.query(text)}`;
  if (verb === "local") return `value ${await member.query(text, { consistency: "local" })}`;
  if (verb !== "status") return "refused: there are status, propose TEXT, query TEXT, local TEXT";
  const { applied, commit, id, leader, role, term } = member.node.status;
  return JSON.stringify({ id, role, term, leader, commit, applied, digest: member.digest, identity: member.identity });
}

function failureLine(error: unknown): string {
  return `${error instanceof RaftError && !error.definite ? "unknown" : "refused"}: ${reasonOf(error)}`;
}
