/** The adapter through which a port serves a Node member among boards. Boards keep no idempotency keys or sessions. */

import { equalBytes } from "../base/bytes.js";
import { sleep } from "../base/runtime.js";
import type { BoardMember } from "../boards/board-member.js";
import type { StatusLine } from "../boards/operations.js";
import { MEMBER_STATUS_PREFIX, MEMBERS_PATH, STATUS_PATH } from "../client/admin-body.js";
import type { CallTarget } from "../handler/call-target.js";
import { newClientBudget } from "../handler/replica-target.js";
import { HttpError } from "../http/http-error.js";
import { jsonResponse } from "../http/response.js";
import { encodeData } from "../machine/codec.js";
import { PROCESS_RUNTIME } from "../member/runtime.js";
import { membersBody } from "../port/cluster/admin-members.js";
import { Metrics } from "../port/metrics.js";
import { memberId } from "../port/net/http/request-target.js";
import type { RequestContext, Route } from "../port/net/http/route.js";
import { formatCluster } from "../transport/cluster-identity.js";
import type { TypedMachine } from "../wasm-machine/wasm-machine.js";
import { deploymentRoute, type FileCheck, machineRoute } from "./deployment-route.js";
import type { PortTarget } from "./port.js";

type Member = BoardMember<TypedMachine>;

/** A live query runs at most once in this many ms. */
const REFRESH_MS = 50;

export function boardTarget(member: Member, checkFile?: FileCheck): PortTarget {
  const { node, operations } = member;
  const { directory, stopReason, storage, transport } = operations.parts;
  return {
    id: node.status.id,
    calls: callTarget(member),
    adminRoutes: [...statusRoutes(member), machineRoute(member), deploymentRoute(member, checkFile)],
    stopped: node.stopped,
    checkReadiness: () => operations.checkReadiness(),
    checkLiveness: stopReason,
    observe: () =>
      new Metrics({
        status: () => node.status,
        health: () => node.health,
        report: () => node.report(),
        transport: () => transport.stats,
        storage: () => storage.stats,
        directory,
      }),
  };
}

/** The calls of a member, for its port. A deployment may add and remove calls, so their names are read each time. */
function callTarget(member: Member): CallTarget {
  const { commands, node, operations, queries } = member;
  return {
    get commandNames() {
      return Object.keys(commands);
    },
    get queryNames() {
      return Object.keys(queries);
    },
    // A call has far fewer bytes, but its JSON also has the names of the fields.
    maxInputBytes: 16 << 10,
    get isReady() {
      return operations.checkReadiness() === undefined;
    },
    runtime: PROCESS_RUNTIME,
    budget: newClientBudget(),
    command: async (name, input, { encode, timeout }) => encode(await commands[name]?.(input, { timeout })),
    query: async (name, input, { consistency, encode, timeout }) =>
      encode(await queries[name]?.(input, { consistency, timeout })),
    async *watch(name, input, { consistency, signal, timeout }) {
      await queries[name]?.(input, { consistency, timeout });
      for (let last: Uint8Array = new Uint8Array(), number = 0; !signal.aborted && node.status.running; ) {
        const change = operations.nextChange(signal);
        const bytes = encodeData(await queries[name]?.(input, { consistency: "local" }));
        if (!equalBytes(bytes, last)) yield { bytes, number: ++number };
        last = bytes;
        await Promise.all([change, sleep(PROCESS_RUNTIME, REFRESH_MS, signal)]);
      }
    },
    notice: (notice) => operations.parts.notice(notice),
  };
}

/** The routes of `metalraft status` and `members`. The members change on a board's console. */
function statusRoutes({ node, operations }: Member): Route[] {
  const statusResponse = ({ keys: _, last, snapshot, ...line }: StatusLine) =>
    jsonResponse(200, {
      ...line,
      lastIndex: last,
      snapshotIndex: snapshot,
      machine: "wasm",
      cluster: formatCluster(operations.parts.transport.cluster),
      members: membersBody(node).members,
    });
  const memberStatus = async ({ target }: RequestContext) => {
    const id = memberId(target.path.slice(MEMBER_STATUS_PREFIX.length));
    const line = await operations.statusOf(id);
    if (line === undefined) throw new HttpError(504, "unreachable member", `member ${id} does not respond`, true);
    return statusResponse(line);
  };
  return [
    { name: "status", path: STATUS_PATH, methods: { GET: () => statusResponse(operations.ownStatus()) } },
    { name: "member status", path: MEMBER_STATUS_PREFIX, methods: { GET: memberStatus } },
    { name: "members", path: MEMBERS_PATH, methods: { GET: () => jsonResponse(200, membersBody(node)) } },
  ];
}
