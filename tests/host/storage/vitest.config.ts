/** The storage tests on a simulated disk that refuses to sync directories, as Windows may. */

import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: [
      "tests/host/storage/wal/{commit,crash,damage,faults,scan,side-files}.test.ts",
      "tests/host/storage/fs/{mirrored-file,replace-file}.test.ts",
      "tests/host/storage/snapshot/snapshot-store.test.ts",
      "tests/host/groups/groups-wal.test.ts",
      "tests/host/node/{crash,durability}.test.ts",
    ],
    env: { METALRAFT_TEST_DISK: "windows" },
    setupFiles: ["tests/support/held-output.ts", "tests/support/wait-bounds.ts"],
    isolate: false,
    maxWorkers: 1,
    testTimeout: 300_000,
  },
});
