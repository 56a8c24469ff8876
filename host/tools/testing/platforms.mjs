/** The test files that cannot run on every system. */

/** @type {readonly { reason: string, runsOn: readonly string[], files: readonly string[] }[]} */
const RESTRICTED = [
  {
    reason: "they compile the firmware's port for Linux",
    runsOn: ["linux"],
    files: ["tests/firmware/**", "tests/e2e/boards/**", "tests/host/kv/firmware.long.test.ts"],
  },
  {
    reason: "they find processes in /proc",
    runsOn: ["linux"],
    files: ["tests/e2e/cli/cluster-command.test.ts", "tests/e2e/cli/lock/**"],
  },
  {
    reason: "they need POSIX signals, a shell, file modes or symbolic links",
    runsOn: ["linux", "darwin"],
    files: ["tests/e2e/**", "tests/host/cli/{admin,certs,process}/**", "tests/host/transport/credentials.test.ts"],
  },
  {
    reason: "they compare paths with forward slashes",
    runsOn: ["linux", "darwin"],
    files: ["tests/repo/**", "tests/gate/**"],
  },
];

/** @param {string} platform */
export function skippedOn(platform = process.platform) {
  return RESTRICTED.filter(({ runsOn }) => !runsOn.includes(platform));
}
