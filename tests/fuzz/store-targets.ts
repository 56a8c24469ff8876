/** Fuzz targets for the commands and the state of the key-value store. */

import { equal } from "node:assert/strict";
import { encodeCommand } from "../../host/kv/command.js";
import { KvMachine, KvSessionsError, KvSnapshotError } from "../../host/kv/machine.js";
import { CLUSTER_VERSION, encodeRequest, NOBODY, type StoreRequest } from "../../host/kv/request.js";
import { encodeEnvelope } from "../../host/session/envelope.js";
import { accepts, chunksOf, type Target } from "./fuzzer.js";

const [key, end, value] = ["a", "z", "value"].map((text) => Buffer.from(text)) as [Buffer, Buffer, Buffer];
const request = (asked: StoreRequest) => encodeRequest(asked, NOBODY);
const PUT = encodeCommand({ kind: "put", key: "b", value });

/** Commands of the first format, alone and in sessions. */
const PLAIN = [
  PUT,
  encodeCommand({ kind: "txn", compare: [{ kind: "absent", key: "c" }], then: [{ kind: "put", key: "c", value }] }),
  encodeCommand({ kind: "delete", key: "b" }),
  encodeEnvelope({ kind: "register", time: 1 }),
  encodeEnvelope({ kind: "command", time: 2, session: 4, sequence: 1, lowest: 1, command: PUT }),
  encodeEnvelope({ kind: "keyed", time: 3, key: "retry", command: PUT }),
];

const ALL = [
  ...PLAIN,
  request({ kind: "clusterVersion", version: CLUSTER_VERSION }),
  request({ kind: "grant", id: 7n, ttl: 60 }),
  request({ kind: "put", request: { key, value, lease: 7n } }),
  request({
    kind: "txn",
    request: {
      compare: [
        { key, target: "mod", result: "greater", operand: 1 },
        { key, end, target: "value", result: "equal", operand: value },
      ],
      success: [
        { kind: "txn", request: { compare: [], success: [{ kind: "put", request: { key, value } }], failure: [] } },
      ],
      failure: [{ kind: "range", request: { key, end, limit: 2, sort: { target: "value", descending: true } } }],
    },
  }),
  request({ kind: "deleteRange", request: { key: Buffer.from("c"), end, prevKv: true } }),
  request({ kind: "compact", revision: 2 }),
  request({ kind: "renew", ids: [7n, 8n] }),
  request({ kind: "expire", leases: [{ id: 7n, renewal: 1 }] }),
  request({ kind: "revoke", id: 8n }),
  request({ kind: "rules", change: { kind: "addUser", user: "ada", password: "hash" } }),
  request({ kind: "rules", change: { kind: "addRole", role: "reader" } }),
  request({
    kind: "rules",
    change: { kind: "grantPermission", role: "reader", permission: { kind: "read", key, end } },
  }),
];

function apply(machine: KvMachine, command: Uint8Array, index: number) {
  const result = machine.apply(command, { index, term: 1 });
  while (machine.isBusy) machine.proceed();
  return result;
}

function machineAfter(commands: readonly Uint8Array[]): KvMachine {
  const machine = new KvMachine();
  for (const [at, command] of commands.entries()) apply(machine, command, at + 1);
  return machine;
}

const stateOf = (machine: KvMachine) => Buffer.concat(Array.from(machine.snapshot(), (piece) => Buffer.from(piece)));

/** Whatever a machine has accepted, another one can take over from its snapshot. */
function expectRestorable(machine: KvMachine): void {
  equal(KvMachine.restore(stateOf(machine)).digest(), machine.digest());
}

/** States of the store before and after it has revisions. */
export const states = () => [PLAIN, ALL].map((commands) => stateOf(machineAfter(commands)));

/** A command must not stop the machine, which would stop every member. Only one for boards does, where sessions are kept. */
export const commands: Target = {
  samples: () => ALL,
  async parse(input, random) {
    const machine = machineAfter(random.oneIn(4) ? PLAIN : ALL);
    let isRejected = false;
    const isApplied = await accepts(KvSessionsError, () => {
      isRejected = apply(machine, input, ALL.length + 1).kind === "rejected";
    });
    expectRestorable(machine);
    return isApplied && !isRejected;
  },
};

export const snapshots: Target = {
  samples: states,
  async parse(input, random) {
    const machine = new KvMachine();
    const isAccepted = await accepts(KvSnapshotError, () => {
      const sink = machine.restoring();
      for (const chunk of chunksOf(input, random)) sink.write(chunk);
      sink.end();
    });
    expectRestorable(machine);
    return isAccepted;
  },
};
