/**
 * Three nodes on the bare metalraft.wasm, with only the WebAssembly API: node host.mjs
 *
 * The timers are real. The log is in memory, so a node cannot restart; host.py adds that. The core passes a 64-bit
 * number as two words, the low one first. The names and numbers are those of docs/reference/abi.md.
 */

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const ABI_VERSION = 2;
const [OK, MORE] = [0, 1]; // StatusCode
const DURABLE = 1; // StorageResult
const SNAPSHOT_FAILED = -2; // SnapshotResult
const VOTER = 1; // MemberRole
const INBOX_OFFSET = 188; // a field of Node
const [ENTRY_LENGTH, ENTRY_HEADER] = [8, 16]; // a field of Entry, and the size of Entry
const MAX_MESSAGE = 1024;

const wasm = new WebAssembly.Module(readFileSync(new URL(import.meta.resolve("metalraft/metalraft.wasm"))));
const words = (...values) => Buffer.from(Uint32Array.from(values).buffer);
const join = (low, high) => (low >>> 0) + high * 2 ** 32;
const split = (number) => [number >>> 0, Math.floor(number / 2 ** 32)];
const align = (size) => Math.ceil(size / 8) * 8;
const now = () => split(performance.now()); // monotonic, unlike Date.now()

function check(status) {
  if (status < 0) throw new Error(`the core returned status ${status}`);
  return status;
}

class Host {
  log = []; // entries in wire form, by index
  timers = [];
  applied = [];

  constructor(id, send) {
    const core = new WebAssembly.Instance(wasm, this.imports(send)).exports;
    if (core.abiVersion() !== ABI_VERSION) throw new Error(`this host needs version ${ABI_VERSION} of the ABI`);
    const plan = Buffer.concat([
      words(...split(1), 0, id, 3), // cluster, group, id, nodes
      words(64, 16384, MAX_MESSAGE), // windowEntries, windowBytes, maxMessage
      words(8, 8192, 8192, 0), // inflightMessages, inflightBytes, uncommittedBytes, addressBytes
      words(1000, 500, 100), // electionTimeout, electionJitter, heartbeat
      words(0, 0, 0), // keepEntries, leaseDrift, quiesceRounds
      words(...split(Math.random() * 2 ** 52), 0, 0, 0, 0), // incarnation, reserved
    ]);
    this.core = core;
    this.node = align(core.__heap_base.value);
    plan.copy(Buffer.from(core.memory.buffer), this.node);
    const arenaBytes = check(core.planBytes(this.node));
    core.memory.grow(Math.ceil(arenaBytes / 65536));
    this.memory = Buffer.from(core.memory.buffer);
    check(core.init(this.node, arenaBytes, this.node));
    const members = words(3, 0, 1, VOTER, 2, VOTER, 3, VOTER); // count, flags, then each id and role
    check(core.restoreSnapshot(this.node, 0, 0, 0, 0, 0, 0, ...this.intoInbox(members)));
    check(this.input("start", ...now()));
  }

  /** The core calls these during `flush`. They must copy its bytes, and must not call it back. */
  imports(send) {
    const copy = (address, length) => Buffer.from(this.memory.subarray(address, address + length));
    return {
      // Each write counts as durable at once, so no message has to wait for its barrier.
      transport: { send: (_node, to, address, length) => send(to, copy(address, length)) },
      storage: {
        hardState: () => DURABLE,
        compact: () => DURABLE,
        truncate: (_node, low, high) => {
          this.log.splice(join(low, high));
          return DURABLE;
        },
        append: (_node, low, high, count, _termLow, _termHigh, address) => {
          for (let i = 0, at = address; i < count; i++) {
            const size = ENTRY_HEADER + align(this.memory.readUInt32LE(at + ENTRY_LENGTH));
            this.log[join(low, high) + i] = copy(at, size);
            at += size;
          }
          return DURABLE;
        },
        // One entry always fits, and the core asks again for the rest.
        read: (_node, low, high, _count, into) => this.log[join(low, high)].copy(this.memory, into),
      },
      timer: {
        arm: (_node, kind, delay, jitter) => {
          clearTimeout(this.timers[kind]);
          const fire = () => this.input("timer", ...now(), kind);
          this.timers[kind] = setTimeout(fire, delay + Math.random() * jitter).unref();
        },
        cancel: (_node, kind) => clearTimeout(this.timers[kind]),
      },
      machine: {
        apply: (_node, _low, _high, _termLow, _termHigh, address, length) => {
          this.applied.push(copy(address, length).toString());
          return OK;
        },
        // This host takes no snapshots and asks for no reads, so the core never calls these.
        readSnapshot: () => SNAPSHOT_FAILED,
        writeSnapshot: () => SNAPSHOT_FAILED,
        reads() {},
      },
      observer: { event() {} },
    };
  }

  intoInbox(bytes) {
    if (bytes.length > MAX_MESSAGE) throw new RangeError(`${bytes.length} bytes do not fit into the inbox`);
    const address = this.node + this.memory.readUInt32LE(this.node + INBOX_OFFSET);
    return [address, bytes.copy(this.memory, address)];
  }

  /** Calls an export, and flushes. A negative result means that the core refused the input, and is unchanged. */
  input(name, ...parameters) {
    const status = this.core[name](this.node, ...parameters);
    while (check(this.core.flush(this.node, ...now())) === MORE);
    return status;
  }

  receive(message) {
    if (message.length <= MAX_MESSAGE) this.input("receive", ...now(), ...this.intoInbox(message));
  }

  /** Only a leader accepts a command, and it may still lose the command if it is deposed. */
  propose(text) {
    return this.input("propose", ...this.intoInbox(Buffer.from(text)));
  }
}

const hosts = [];
const send = (to, message) => setImmediate(() => hosts[to - 1]?.receive(message));

hosts.push(new Host(1, send), new Host(2, send));
while (hosts[0].applied.length < 100) {
  for (const host of hosts) host.propose("hello");
  await sleep(1);
}
console.log(`nodes 1 and 2 have committed "${hosts[0].applied[99]}" 100 times`);

// The window holds only 64 entries, so the leader reads the older ones back from its log.
hosts.push(new Host(3, send));
while (hosts[2].applied.length < 100) await sleep(10);
console.log(`node 3 has caught up, beginning with "${hosts[2].applied[0]}"`);
