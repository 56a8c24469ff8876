/**
 * A transform of the AssemblyScript compiler that prevents the inlining of cold functions on the commit path. The
 * optimizer inlines functions that are small or have one caller, which makes the hot functions and the module larger.
 * Each function costs a board 130 bytes of RAM, so one belongs here only if the module is larger without it. `metalraft
 * bench` (commit), `metalraft inspect` (bytes) and firmware/ports/qemu-rv32/sizes.mjs (RAM) measure the gain.
 *
 * Named here and not in the sources, because AssemblyScript has no decorator for it. A name that no function has is an
 * error: the list cannot go stale unnoticed.
 */

/** Functions by file in assembly/. */
const OUT_OF_LINE = {
  "effects/due-flags": ["scheduleHeartbeat"],
  "effects/events": ["recordEvent"],
  index: ["check"],
  "raft/outbox": ["shrinkForWitness"],
  "raft/progress": ["forgetFlight"],
  "raft/quorum": ["contactLimit"],
  "raft/reads": ["requestRound"],
  "raft/role": ["clearPending", "effectiveTimeout", "setRole"],
  "raft/snapshot": ["needsSnapshot"],
  "raft/transfer": ["handOverTo"],
  "state/arena": ["configurationCapacity"],
  "state/peers": ["findPeer", "ownRoles"],
  "state/window": ["entryAt"],
  "wire/encode": ["writeHeader"],
};

const UNLIMITED = 0xffffffff;

const names = new Set(
  Object.entries(OUT_OF_LINE).flatMap(([file, functions]) => functions.map((name) => `assembly/${file}/${name}`)),
);

/** The name of a function as in the list: without the types that a generic one was made for. */
function nameOf(name) {
  const generic = name.indexOf("<");
  return generic < 0 ? name : name.slice(0, generic);
}

// biome-ignore lint/style/noDefaultExport: the compiler takes what a transform exports by default
export default class OutOfLine {
  afterCompile(module) {
    const found = new Set();
    for (let i = 0; i < module.getNumFunctions(); i++) {
      const { name } = this.binaryen.getFunctionInfo(module.getFunctionByIndex(i));
      if (!names.has(nameOf(name))) continue;
      found.add(nameOf(name));
      this.binaryen.setPassArgument("no-inline", name);
      module.runPasses(["no-inline"]);
    }
    this.binaryen.clearPassArguments();
    // A function with one caller costs a call each time and saves no bytes, however large it is. The other limits are the optimizer's.
    // Functions with many callers come first, because small numbers take fewer bytes.
    this.binaryen.setOneCallerInlineMaxSize(UNLIMITED);
    module.runPasses(["inlining-optimizing", "reorder-functions"]);
    // A core without one of its rules may have no use for one of them.
    if (process.env.METALRAFT_WITHOUT_A_RULE === "1") return;
    const missing = [...names].filter((name) => !found.has(name));
    if (missing.length > 0) throw new Error(`out-of-line.mjs names what is not there: ${missing.join(", ")}`);
  }
}
