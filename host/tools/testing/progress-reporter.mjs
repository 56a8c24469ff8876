/** A reporter whose output fits a screen: a line of progress now and then, the reasons of skipped tests, and vitest's own report of any failures. */

import { DefaultReporter } from "vitest/reporters";
import { progress } from "../process.mjs";

/** @import { TestModule, TestSpecification } from "vitest/node" */

const PROGRESS_INTERVAL_MS = 15_000;

// biome-ignore lint/style/noDefaultExport: vitest takes the default export of a reporter
export default class ProgressReporter extends DefaultReporter {
  #total = 0;
  #done = 0;
  #reportedAt = performance.now();

  constructor() {
    super({ summary: false });
  }

  /**
   * @override
   * @param {readonly TestSpecification[]} files
   */
  onTestRunStart(files) {
    this.#total = files.length;
    super.onTestRunStart(files);
  }

  /**
   * @override
   * @param {TestModule} file
   */
  onTestModuleEnd(file) {
    this.#done++;
    if (!file.ok()) super.onTestModuleEnd(file);
    for (const test of file.children.allTests()) {
      const result = test.result();
      if (result.state === "skipped" && result.note) progress(`skipped: ${test.fullName}: ${result.note}`);
    }
    if (performance.now() - this.#reportedAt < PROGRESS_INTERVAL_MS) return;
    this.#reportedAt = performance.now();
    progress(`${this.#done} of ${this.#total} test files`);
  }
}
