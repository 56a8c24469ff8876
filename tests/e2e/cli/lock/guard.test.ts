/** What a job notices of its `metalraft lock` and its guard: which signals it gets, and how often. */

import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { test as base, describe, vi } from "vitest";
import { ServeCluster } from "../../../support/processes/cluster.js";
import { MAIN } from "../../../support/processes/harness.js";
import { type Lifetime, sharedByTests } from "../../../support/processes/lifetime.js";
import { Holder, type HolderOptions, IDLE, signal, until } from "./holder.js";

// The tests mostly wait.
vi.setConfig({ maxConcurrency: 30 });

const cluster = sharedByTests((lifetime) => ServeCluster.start(1, [], lifetime));
let starts: Promise<unknown> = Promise.resolve();

/** `hold` starts a holder, and waits until its job has logged "started a". One starts at a time, to spread the load. */
const test = base.extend<{ hold: (options: HolderOptions) => Promise<Holder> }>({
  hold: ({ onTestFinished }, use) =>
    use((options) => {
      const lifetime: Lifetime = (ending) => onTestFinished(async () => void (await ending(false)));
      const started = starts.then(async () => {
        const holder = await Holder.start(cluster().port(1), lifetime, options);
        await holder.logged("started a");
        return holder;
      });
      starts = started.catch(() => undefined);
      return started;
    }),
});

const STEP = "exec sh step.sh a";
const hasTerminal = spawnSync("script", ["-qfc", "bash -c true", "/dev/null"]).status === 0;

describe.concurrent("a lock", () => {
  test("keeps its job while it is healthy, whatever happens to its guard and its clock", async ({ expect, hold }) => {
    const holder = await hold({ script: "sh step.sh a & read line; exit 7", ttl: 4 });
    holder.process.kill("SIGURG");
    const first = await holder.guard();
    for (const name of ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGSTOP"] as const) signal(first, name);
    await sleep(5000);
    expect(await holder.guard()).toBe(first);
    holder.type("done\n");
    expect(await holder.ended).toBe(7);
    await until("the end of the guard", () => holder.guards().length === 0);
    expect(holder.job().map(({ command }) => command)).toContain("sh step.sh a");
    expect([holder.output, ...holder.log]).toEqual(["", "preloaded", "started a"]);
  });

  test("keeps its job if it is stopped for a moment", async ({ expect, hold }) => {
    const holder = await hold({ script: "sh step.sh a & read line; exit 7", ttl: 12 });
    holder.process.kill("SIGSTOP");
    await sleep(2500);
    holder.process.kill("SIGCONT");
    holder.type("done\n");
    expect(await holder.ended).toBe(7);
    expect(holder.log).not.toContain("TERM a");
  });

  test.for(["SIGKILL", "SIGSTOP", "silence"] as const)(
    "lets its job clean up after %s",
    async (cause, { expect, hold }) => {
      const cleanup = "sh step.sh cleanup & sleep 0.3; echo clean >> log";
      const holder = await hold({ script: `trap '${cleanup}' TERM; sh step.sh a & ${IDLE}`, ttl: 12 });
      if (cause === "silence") holder.relay.isSilent = true;
      else holder.process.kill(cause);
      const rival = holder.rival();
      await holder.logged("TERM a");
      holder.process.kill("SIGCONT");
      expect(await rival).toEqual([]);
      expect(holder.log.toSorted()).toEqual(["TERM a", "clean", "preloaded", "started a", "started cleanup"]);
      await until("the end of the guard", () => holder.guards().length === 0);
    },
  );

  test("is not released by a script that takes its guard's SIGTERM for a normal end", async ({ expect, hold }) => {
    const holder = await hold({ script: `trap 'exit 0' TERM; sh step.sh a & ${IDLE}` });
    const rival = holder.rival();
    holder.process.kill("SIGSTOP");
    await until("the end of the script", () => !holder.job().some(({ command }) => command === "sh job.sh"));
    holder.process.kill("SIGCONT");
    expect(await rival).toEqual([]);
    expect(await holder.ended).toBe(1);
    expect(holder.output).toContain("was lost");
  });

  test.for(["SIGKILL", "SIGSTOP"] as const)(
    "replaces killed guards before its own %s",
    async (name, { expect, hold }) => {
      const holder = await hold({ script: STEP, wrapper: ["env", "-i"] });
      let guard = await holder.guard();
      for (let count = 0; count < 2; count++) {
        signal(guard, "SIGKILL");
        guard = await holder.guard(guard);
      }
      holder.process.kill(name);
      expect(await holder.rival()).toEqual([]);
    },
  );

  test.for(["lock", "the script"])(
    "ends the steps that are left after SIGTERM to %s",
    async (target, { expect, hold }) => {
      const holder = await hold({ script: `sh step.sh a & ${IDLE}` });
      const script = holder.job().find(({ field }) => field("PPid") === `${holder.process.pid}`);
      signal(target === "lock" ? holder.process.pid : script?.pid, "SIGTERM");
      expect(await holder.rival()).toEqual([]);
      expect(await holder.ended).toBe(143);
      expect(holder.log).toEqual(["preloaded", "started a", "TERM a"]);
      expect(holder.output).toContain("waiting for the command's remaining processes");
    },
  );

  test.for(["/bin/false", "/missing"])(
    "warns and goes on if its guard's program is %s",
    async (node, { expect, hold }) => {
      const preload = `process.execPath = "${node}";`;
      const holder = await hold({ script: "echo started a >> log; read line; exit 7", preload });
      await until("the warning", () => holder.output.includes("guard has failed"));
      holder.type("done\n");
      expect(await holder.ended).toBe(7);
    },
  );

  test("has a guard that uses the last whole report if a kill has cut another", async ({ expect, onTestFinished }) => {
    const job = spawn("sleep", ["600"], { env: { ...process.env, CUT: `${process.pid}` } });
    onTestFinished(() => void job.kill("SIGKILL"));
    const later = Date.now() + 600_000;
    const report = { mark: `CUT=${process.pid}`, known: [], isTerminated: false, terminate: later, kill: later };
    const guard = spawn(process.execPath, [join(MAIN, "../process/job-guard-main.js")]);
    guard.stdin.end(`${JSON.stringify(report)}\n{"mark":"CU`);
    await until("the end of the guard", () => guard.exitCode !== null);
    expect(guard.exitCode).toBe(0);
    await until("the end of the job", () => job.signalCode === "SIGTERM");
  });

  test("continues a stopped guard before it is killed", async ({ expect, hold }) => {
    const holder = await hold({ script: STEP });
    signal(await holder.guard(), "SIGSTOP");
    await holder.guard();
    holder.process.kill("SIGKILL");
    expect(await holder.rival()).toEqual([]);
  });

  test("ends a job without the environment that kills it at once", async ({ expect, hold }) => {
    const holder = await hold({ script: `sleep 0.3; kill -9 $PPID; ${STEP}`, wrapper: ["env", "-i"] });
    expect(await holder.rival()).toEqual([]);
  });

  test.for(["running", "stopped"])(
    "ends an orphan without the environment from when it was %s",
    async (state, { expect, hold }) => {
      const orphan = "(setsid env -i sh step.sh orphan & sleep 3)";
      const holder = await hold({
        script: `echo started a >> log; read line; ${orphan}; echo left >> log; ${IDLE}`,
        ttl: 12,
      });
      await holder.guard();
      if (state === "stopped") holder.process.kill("SIGSTOP");
      holder.type("go\n");
      await holder.logged("started orphan", "left");
      holder.process.kill("SIGKILL");
      expect(await holder.rival()).toEqual([]);
    },
  );

  describe.runIf(hasTerminal)("in a terminal", () => {
    test.for(["timeout 1h", "env"])("ends `%s job` after Ctrl-Z", async (wrapper, { expect, hold }) => {
      const holder = await hold({ script: STEP, wrapper: wrapper.split(" "), inTerminal: true });
      holder.type("\x1a");
      expect(await holder.rival()).toEqual([]);
    });

    test.for(["timeout 1h", "setsid", "env"])("lets Ctrl-C reach `%s job`", async (wrapper, { expect, hold }) => {
      // The shell runs its trap only after the step in the foreground has ended, so the step needs the signal too.
      const script = "trap 'echo INT >> log' INT; sh -c 'echo started a >> log; exec sleep 600'; sleep 1; exit 7";
      const holder = await hold({ script, wrapper: wrapper.split(" "), inTerminal: true });
      holder.type("\x03");
      await until("the exit status", () => /status \d/.test(holder.output));
      expect(holder.output).toContain("status 7");
      // `timeout` itself passes each signal on twice.
      if (wrapper !== "timeout 1h") expect(holder.log.filter((line) => line === "INT")).toHaveLength(1);
    });
  });
});
