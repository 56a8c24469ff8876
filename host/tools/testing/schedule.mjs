/**
 * Runs the parts of the tests side by side, as far as the machine has cores for them. A part starts once the parts it
 * waits for have ended; of those that could start, the first in the list goes first.
 */

/**
 * @template T
 * @typedef {object} Job
 * @property {string} name
 * @property {number} cores How many it keeps busy; at most all of the machine's count.
 * @property {readonly string[]} after Names of the jobs whose results it needs. Names that are not in the list do not count.
 * @property {() => Promise<T>} run Never rejects.
 */

/**
 * @template T
 * @param {readonly Job<T>[]} jobs
 * @param {number} cores
 * @returns {Promise<T[]>} The results, in the order of the jobs.
 */
export async function runSideBySide(jobs, cores) {
  /** @type {Map<string, T>} */
  const results = new Map();
  /** @type {Map<string, Promise<void>>} */
  const running = new Map();
  const waiting = new Set(jobs);
  const names = new Set(jobs.map(({ name }) => name));
  let free = cores;
  while (waiting.size > 0 || running.size > 0) {
    for (const job of waiting) {
      const taken = Math.min(job.cores, cores);
      const isReady = job.after.every((name) => !names.has(name) || results.has(name));
      if (!isReady || taken > free) continue;
      waiting.delete(job);
      free -= taken;
      const ended = job.run().then((result) => {
        results.set(job.name, result);
        running.delete(job.name);
        free += taken;
      });
      running.set(job.name, ended);
    }
    if (running.size === 0)
      throw new Error(`jobs wait for each other: ${[...waiting].map(({ name }) => name).join(", ")}`);
    await Promise.race(running.values());
  }
  return jobs.map(({ name }) => /** @type {T} */ (results.get(name)));
}
