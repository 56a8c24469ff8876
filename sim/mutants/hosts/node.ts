/** Mutants of the node around the core, of its transport and of sessions. */

import type { HostMutant } from "../mutant.js";

const BARRIER = "host/node/barrier.ts";
const CORE_NODE = "host/core/node.ts";
const DIALING = "host/node/membership/peer-sync.ts";
const EFFECTS = "host/node/effects.ts";
const PENDING = "host/node/proposals/pending.ts";
const RECOVERY = "host/node/recovery.ts";
const SNAPSHOTS = "host/node/snapshot/snapshots.ts";
const STOPPED_NODE = "host/node/stopped-node.ts";
const SESSION_TABLE = "host/session/session-table.ts";

const RESPONSES = "tests/host/node/proposals/proposal-outcome.test.ts";
const GUARDS = "tests/host/node/guards.test.ts";
const BARRIER_TESTS = ["tests/host/node/barrier.test.ts", "tests/host/node/durability.test.ts"];
const CRASH_TESTS = ["tests/host/node/crash.test.ts", "tests/host/node/snapshot/snapshots.test.ts"];
const NODE_TESTS = ["tests/host/node/node.test.ts", "tests/host/node/parts.test.ts", "tests/host/node/crash.test.ts"];
const READ_TESTS = [
  "tests/host/node/reads/reads.test.ts",
  "tests/host/node/parts.test.ts",
  "tests/host/node/node.test.ts",
];
const STOPPED_TESTS = ["tests/host/node/stopped-node.test.ts"];
const SESSION_TESTS = ["tests/host/session/session.test.ts", "tests/host/session/session-model.test.ts"];

export const NODE_MUTANTS: readonly HostMutant[] = [
  {
    name: "barrier-lets-go-early",
    rule: "A message with a barrier leaves when the writes before it are durable.",
    file: BARRIER,
    text: "while (this.#held[0] !== undefined && this.#held[0].sequence <= sequence) {",
    instead: "while (this.#held[0] !== undefined) {",
    tests: BARRIER_TESTS,
  },
  {
    name: "barrier-ignored",
    rule: "A message with a barrier is held while writes are under way.",
    file: EFFECTS,
    text: "if (held && storage.durable < storage.written)",
    instead: "if (held && storage.durable > storage.written)",
    tests: BARRIER_TESTS,
  },
  {
    name: "hanging-disk-keeps-leading",
    rule: "A node whose disk hangs is silent, so that another one leads.",
    file: EFFECTS,
    text: "      if (disk.isSilent) return;\n",
    instead: "",
    tests: BARRIER_TESTS,
  },
  {
    name: "barrier-reports-what-was-truncated",
    rule: "The durability of entries that were removed is not reported.",
    file: EFFECTS,
    text: "      barrier.truncated(from);\n",
    instead: "",
    tests: BARRIER_TESTS,
  },
  {
    name: "durability-answered-before-it-is",
    rule: "The core is told that a write is durable only if it is.",
    file: EFFECTS,
    text: "return storage.durable === storage.written ? StorageResult.DURABLE : StorageResult.TAKEN;",
    instead: "return StorageResult.DURABLE;",
    tests: NODE_TESTS,
  },
  {
    name: "failed-write-ignored",
    rule: "A node whose storage refuses a write stops.",
    file: EFFECTS,
    text: "    }, StorageResult.FAILED);",
    instead: "    }, StorageResult.TAKEN);",
    tests: [...NODE_TESTS, ...CRASH_TESTS],
  },
  {
    name: "failed-apply-ignored",
    rule: "A node whose state machine fails stops.",
    file: EFFECTS,
    text: "return StatusCode.MACHINE_FAILED;",
    instead: "return 0 * StatusCode.MACHINE_FAILED;",
    tests: NODE_TESTS,
  },
  {
    name: "reads-answered-before-they-are-told",
    rule: "A read is answered when the core says so.",
    file: "host/node/reads/reads.ts",
    text: "    const batch = makeBatch(core.readTicket);\n",
    instead: "    const batch = makeBatch(core.readTicket);\n    batch.resolve();\n",
    tests: READ_TESTS,
  },
  {
    name: "refused-reads-answered",
    rule: "A read that the core refuses is not answered.",
    file: "host/node/reads/reads.ts",
    text: "else batch?.reject(new ReadRefusedError());",
    instead: "else batch?.resolve();",
    tests: READ_TESTS,
  },
  {
    name: "reads-join-a-round-that-is-under-way",
    rule: "A read does not join those whose round has begun.",
    file: "host/node/reads/reads.ts",
    text: "  endTick(): void {\n    this.#indexBatch = undefined;\n",
    instead: "  endTick(): void {\n",
    tests: READ_TESTS,
  },
  {
    name: "lease-kept-over-inputs",
    rule: "A lease that was found is not relied upon after the next input.",
    file: "host/node/reads/reads.ts",
    text: "  disturb(): void {\n    this.#leaseAt = NEVER;",
    instead: "  disturb(): void {",
    tests: [...READ_TESTS, GUARDS],
  },
  {
    name: "proposal-of-another-term-answered",
    rule: "A proposal is answered only by the entry of its own term.",
    file: PENDING,
    text: "    const leadership = this.#byTerm.get(term);\n",
    instead: "    const leadership = this.#byTerm.get(term) ?? [...this.#byTerm.values()][0];\n",
    tests: [...NODE_TESTS, GUARDS],
  },
  {
    name: "proposal-lost-when-its-index-is-used-again",
    rule: "A proposal is lost only when what is committed proves it: the leader may use its index again before that.",
    file: PENDING,
    text: "    const leadership = this.#leadership(term);\n",
    instead: `    const leadership = this.#leadership(term);
    for (const [each, others] of this.#byTerm) {
      const earlier = others.get(index);
      if (each === term || earlier === undefined) continue;
      others.delete(index);
      earlier.cancel();
      earlier.reject(new LostError());
    }
`,
    tests: [GUARDS, RESPONSES],
  },
  {
    name: "change-lost-when-truncated",
    rule: "A change of membership is lost only when what is committed proves it, not when this node's log loses it.",
    file: "host/node/membership/changes.ts",
    text: "    const outcome = waiting.committed ?",
    instead: `    const isGone = this.#context.core.configurationIndex < waiting.index;
    const outcome = isGone ? "lost" : waiting.committed ?`,
    tests: [...NODE_TESTS, RESPONSES],
  },
  {
    name: "log-compacted-to-the-newest-snapshot",
    rule: "The log is kept back to the older of two snapshots, in case that the newest is damaged.",
    file: SNAPSHOTS,
    text: "return Math.min(index, this.#older);",
    instead: "return index;",
    tests: CRASH_TESTS,
  },
  {
    name: "snapshot-with-a-configuration-that-is-not-applied",
    rule: "A snapshot holds the configuration as of its index.",
    file: SNAPSHOTS,
    text: "    if (core.configurationIndex > core.applied) return;\n",
    instead: "",
    tests: [...CRASH_TESTS, "tests/host/node/membership/membership.test.ts"],
  },
  {
    name: "machine-not-restored-from-the-leaders-snapshot",
    rule: "A node that installs a snapshot takes the state machine from it.",
    file: SNAPSHOTS,
    text: "if (!this.#isWitness()) snapshot.adopt();",
    instead: "if (this.#isWitness()) snapshot.adopt();",
    tests: CRASH_TESTS,
  },
  {
    name: "machine-restored-from-a-snapshot-that-came-late",
    rule: "A leader's snapshot that the log has passed meanwhile does not take the state machine back.",
    file: SNAPSHOTS,
    text: "status === StatusCode.OK && !isAhead",
    instead: "status === StatusCode.OK && !isAhead && index < 0",
    tests: CRASH_TESTS,
  },
  {
    name: "vote-kept-for-a-later-term",
    rule: "A vote is not carried into the term of a snapshot that reached the disk before the term did.",
    file: RECOVERY,
    text: "const vote = term === savedTerm ? savedVote : 0;",
    instead: "const vote = savedVote;",
    tests: [...CRASH_TESTS, GUARDS],
  },
  {
    name: "log-that-conflicts-with-the-snapshot-kept",
    rule: "A log that does not hold what the snapshot covers is not continued.",
    file: RECOVERY,
    text: "  if (recovered.lastIndex < index) return false;\n",
    instead: "  if (recovered.lastIndex > 0) return true;\n",
    tests: CRASH_TESTS,
  },
  {
    name: "renewed-snapshot-continues-a-transfer",
    rule: "A leader ends its term when it has replaced a snapshot from which it has sent a chunk.",
    file: SNAPSHOTS,
    text: "this.#sent.inTerm === core.term",
    instead: "this.#sent.inTerm > core.term",
    tests: ["tests/host/node/snapshot/renewals.test.ts"],
  },
  {
    name: "chunks-of-an-incoming-snapshot-mixed",
    rule: "A chunk is written only after the one before it.",
    file: "host/node/snapshot/receiver.ts",
    text: "transfer.index !== index || transfer.offset !== offset || ",
    instead: "",
    tests: [...CRASH_TESTS, GUARDS],
  },
  {
    name: "session-duplicate-applied-twice",
    rule: "A command that was applied is answered, and not applied again.",
    file: "host/session/machine.ts",
    text: '    if (admission.kind === "answered") return',
    instead: '    if (admission.kind === "answered" && position.index === 0) return',
    also: [
      {
        file: "host/session/machine.ts",
        text: "    admission.keep(this.#encode(result));",
        instead: '    if (admission.kind === "new") admission.keep(this.#encode(result));',
      },
    ],
    tests: SESSION_TESTS,
  },
  {
    name: "acknowledged-command-applied-again",
    rule: "A command whose answer was acknowledged is not applied again.",
    file: SESSION_TABLE,
    text: "    if (sequence < session.lowest) {",
    instead: "    if (sequence < 0) {",
    tests: SESSION_TESTS,
  },
  {
    name: "sessions-not-in-the-snapshot",
    rule: "A snapshot holds the sessions.",
    file: "host/session/machine.ts",
    text: "    this.#sessions = sessions;\n",
    instead: "",
    tests: SESSION_TESTS,
  },
  {
    name: "answers-not-in-the-snapshot",
    rule: "A snapshot holds the answers of each session.",
    file: "host/session/saved-sessions.ts",
    text: "responses.set(sequence, readResponse(reader));",
    instead: "readResponse(reader);",
    tests: SESSION_TESTS,
  },
  {
    name: "sessions-expire-by-this-nodes-clock",
    rule: "A session expires by the time in the log, which is the same on all nodes.",
    file: "host/session/machine.ts",
    text: "    this.#advance(envelope.time);",
    instead: "    this.#advance(Date.now());",
    tests: SESSION_TESTS,
  },
  {
    name: "corrupted-frames-delivered",
    rule: "A frame whose checksum is wrong is not delivered.",
    file: "host/transport/tcp/frame.ts",
    text: "    if (stated !== computed) {",
    instead: "    if (stated < 0) {",
    tests: ["tests/host/transport/tcp/frame.test.ts"],
  },
  {
    name: "strangers-messages-delivered",
    rule: "Nothing is believed before the hello.",
    file: "host/transport/tcp/connection.ts",
    text: "if (known && kind === FRAME_KIND.message) {",
    instead: "if (kind === FRAME_KIND.message) {",
    tests: ["tests/host/transport/tcp/tcp-hostile.test.ts", "tests/host/transport/tcp/connection.test.ts"],
  },
  {
    name: "each-keeps-what-it-dialled",
    rule: "Of two connections that crossed, both nodes keep the same.",
    file: "host/transport/tcp/tie-break.ts",
    text: "return later.dialled === ownIsLower;",
    instead: "return later.dialled;",
    tests: ["tests/host/transport"],
  },
  {
    name: "connections-outlive-their-process",
    rule: "The connection with a new process of a peer replaces that with an earlier one.",
    file: "host/transport/tcp/tie-break.ts",
    text: "  if (later.peerIncarnation !== current.peerIncarnation) return true;\n",
    instead: "",
    tests: ["tests/host/transport"],
  },
  {
    name: "recovery-behind-a-superseded-log",
    rule: "A recovered configuration stands after what the node's next start will take over.",
    file: STOPPED_NODE,
    text: "const isLogSuperseded = snapshot !== undefined && !continuesFrom(log, snapshot);",
    instead: "const isLogSuperseded = false as boolean;",
    tests: STOPPED_TESTS,
  },
  {
    name: "recovery-stays-in-its-term",
    rule: "What is recovered begins in a term that nobody has seen.",
    file: STOPPED_NODE,
    text: "const term = Math.max(state.term, state.lastTerm) + TERM_LEAP;",
    instead: "const term = Math.max(state.term, state.lastTerm) + 0 * TERM_LEAP;",
    tests: STOPPED_TESTS,
  },
  {
    name: "recovery-without-a-lock",
    rule: "Nobody else writes to a directory that is recovered.",
    file: STOPPED_NODE,
    text: "return fs.lock(directory);",
    instead: "return { release: () => undefined };",
    tests: STOPPED_TESTS,
  },
  {
    name: "age-forgotten-when-woken",
    rule: "A node that wakes from a rest has not heard of its leader by that.",
    file: CORE_NODE,
    text: "this.#heardBefore === undefined || this.quiescent ?",
    instead: "this.#heardBefore === undefined ?",
    tests: ["tests/host/node/reads/staleness.test.ts"],
  },
  {
    name: "newest-snapshot-removed",
    rule: "A snapshot that the log relies on stays, whatever fails.",
    file: SNAPSHOTS,
    text: "index === this.#newest?.index || ",
    instead: "",
    tests: ["tests/host/node/snapshot/receiver.test.ts"],
  },
  {
    name: "members-let-go-without-a-configuration",
    rule: "Where no configuration is known, nobody is let go.",
    file: DIALING,
    text: "this.#dropsWait = this.#core.members > 0;",
    instead: "this.#dropsWait = true;",
    tests: ["tests/host/node/parts.test.ts"],
  },
];
