/**
 * The one way into everything a checkout can do, on a machine with Node and nothing else:
 *
 *   node host/tools/run.mjs <task> [arguments]
 *
 * It installs the dependencies, builds what is stale and then does the task. The scripts in package.json lead here.
 * Before the check of Node's version nothing may be imported that an older Node does not have.
 */

const OLDEST_NODE = 20;

const USAGE = `usage: node host/tools/run.mjs <task> [arguments]

  start [arguments]     build, then run a three-node durable cluster on loopback (metalraft cluster)
  cli [arguments]       build, then run the metalraft command
  bench [arguments]     build, then run benchmarks; --help lists them
  test [part|path ...]  build, then run the quick tests, the named parts, or the tests under a path; --portable, --ci,
                        --long and --all choose a larger tier, and the last three install the programs that it needs
  test --changed[=BASE] [--list]
                        run (or list) the tests of the files that differ from the upstream branch, or from BASE
  coverage [path ...]   build, then write to coverage/ what the quick tests run, or the tests under the paths
  fuzz [target ...]     build, then feed damaged inputs to the project's own parsers; takes --seed n, --inputs n and --from n
  fuzz-firmware [target ...]
                        build, then run libFuzzer on the firmware's parsers; takes --seconds n
  sim-boards            build, then run the seeded world of boards; takes --seed n, --runs n, --minutes n, --jobs n
                        and --verbose
  build                 compile the core and the TypeScript and bundle the command, as far as they are stale
  explorer [--pictures] build, then make the explorer's page in build/explorer/, or also take the pictures of its manual
  dashboard             take the picture of the dashboard in docs/guide/operations.md; needs prometheus
  generate [--check]    write (or compare) what is generated from assembly/abi/, the .proto files and the commands
  lint                  lint and check the format of everything
  format                rewrite everything in the project's format
  docs [arguments]      serve the manual as a site; the arguments are for VitePress
  docs-build            write that site to build/site/, and check its links; SITE_BASE is its path on a server
  reference             write the pages of the library's reference to build/reference/
  advisories            look up security advisories for the packages that users get
  set-version X.Y.Z [--previous COMMIT]
                        set the version in all files, record the public names, and make the tests of upgrades start
                        from the release before it
  package-smoke         pack the npm package, install it in a temporary directory and use it
`;

/** How often to look whether npm is still there, in ms. */
const NPM_CHECK_INTERVAL = 500;

/**
 * Ends this process when the npm that started it has ended. npm passes a signal on to its shell alone, and a shell that
 * dies of it leaves this process running. (A signal from the terminal reaches this process directly, once.)
 */
function endWithNpm() {
  if (process.env["npm_lifecycle_event"] === undefined) return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    process.kill(process.pid, "SIGTERM");
  }, NPM_CHECK_INTERVAL).unref();
}

/**
 * Builds, and then runs the metalraft command in this process.
 * @param {readonly string[]} args
 */
async function becomeCli(args) {
  const { buildOrThrow } = await import("./build.mjs");
  await buildOrThrow();
  const main = new URL("../../dist/host/cli/main.js", import.meta.url);
  const { fileURLToPath } = await import("node:url");
  endWithNpm();
  process.argv = [process.execPath, fileURLToPath(main), ...args];
  await import(main.href);
}

/** Makes the explorer's page if that is possible: a cluster runs without it, too. */
async function tryExplorer() {
  const { buildExplorer } = await import("./build.mjs");
  try {
    await buildExplorer();
  } catch (error) {
    process.stderr.write(`metalraft: there will be no explorer: ${error instanceof Error ? error.message : error}\n`);
  }
}

/** @type {Record<string, (args: readonly string[]) => Promise<void>>} */
const TASKS = {
  async start(args) {
    if (!args.includes("--no-explorer")) await tryExplorer();
    await becomeCli(["cluster", ...args]);
  },
  async cli(args) {
    // `init` packs the clone, and the package has the explorer.
    if (args.includes("--explore") || args[0] === "init") await tryExplorer();
    // A reader of the guide to Raft may have deleted a rule, and with it the only call of a function (assembly/out-of-line.mjs).
    if (args.includes("--situation") || args.includes("--campaign")) process.env["METALRAFT_WITHOUT_A_RULE"] = "1";
    await becomeCli(args);
  },
  async bench(args) {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    /** @type {{ CHECKOUT_BENCHMARKS: readonly { name: string, flags: string }[] }} */
    const { CHECKOUT_BENCHMARKS } = await import(
      new URL("../../dist/host/cli/bench/registry.js", import.meta.url).href
    );
    const own = CHECKOUT_BENCHMARKS.find(({ name }) => args.includes(`--${name}`));
    if (own === undefined) return becomeCli(["bench", ...args]);
    const rest = args.filter((argument) => argument !== `--${own.name}`);
    if (rest.includes("--help")) return becomeCli(["bench", "--help"]);
    if (own.flags === "" && rest.length > 0) throw new Error(`--${own.name} takes no other arguments`);
    const { runNode } = await import("./process.mjs");
    process.exitCode = (await runNode(`dist/tests/bench/${own.name}/main.js`, rest)).status;
  },
  async fuzz(args) {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { runNode } = await import("./process.mjs");
    process.exitCode = (await runNode("dist/tests/fuzz/main.js", args)).status;
  },
  async "fuzz-firmware"(args) {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { fuzzFirmware } = await import("./firmware/firmware-fuzz.mjs");
    process.exitCode = (await fuzzFirmware(args)) ? 0 : 1;
  },
  async "sim-boards"(args) {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { simulateBoards } = await import("./firmware/board-world.mjs");
    process.exitCode = (await simulateBoards(args)) ? 0 : 1;
  },
  async test(args) {
    const { test } = await import("./testing/test.mjs");
    process.exitCode = (await test(args)) ? 0 : 1;
  },
  async coverage(args) {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { runNode } = await import("./process.mjs");
    const { TIER_VARIABLE } = await import("./testing/tiers.mjs");
    const env = { [TIER_VARIABLE]: args.length === 0 ? "quick" : "portable" };
    const flags = ["--coverage", "--passWithNoTests"];
    process.exitCode = (await runNode("node_modules/vitest/vitest.mjs", ["run", ...args, ...flags], { env })).status;
  },
  async docs(args) {
    const { serveSite } = await import("./docs/site.mjs");
    process.exitCode = await serveSite(args);
  },
  async "docs-build"() {
    const { buildSite } = await import("./docs/site.mjs");
    await buildSite();
  },
  async build() {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
  },
  async explorer(args) {
    const { buildExplorer } = await import("./build.mjs");
    await buildExplorer();
    if (!args.includes("--pictures")) return;
    const { takePictures } = await import("./pictures/pictures.mjs");
    await takePictures();
  },
  async dashboard() {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { takeDashboardPicture } = await import("./pictures/dashboard.mjs");
    await takeDashboardPicture();
  },
  async generate(args) {
    const { generate } = await import("./generate.mjs");
    process.exitCode = (await generate(args.includes("--check"))) ? 0 : 1;
  },
  async lint() {
    const { lint } = await import("./lint/lint.mjs");
    process.exitCode = (await lint({ write: false })) ? 0 : 1;
  },
  async format() {
    const { lint } = await import("./lint/lint.mjs");
    process.exitCode = (await lint({ write: true })) ? 0 : 1;
  },
  async reference() {
    const { runNode } = await import("./process.mjs");
    process.exitCode = (await runNode("node_modules/typedoc/bin/typedoc", [])).status;
  },
  async advisories() {
    const { buildExplorer } = await import("./build.mjs");
    await buildExplorer();
    const { checkAdvisories } = await import("./package/advisories.mjs");
    await checkAdvisories();
  },
  async "set-version"(args) {
    const { ROOT } = await import("./process.mjs");
    const { setVersion } = await import("./release/set-version.mjs");
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const built = new URL("../../dist/host/tools/release/public-names.js", import.meta.url);
    /** @type {typeof import("./release/public-names.js")} */
    const { publicNames } = await import(built.href);
    process.stdout.write(setVersion(ROOT, args, await publicNames(ROOT)));
  },
  async "package-smoke"() {
    const { buildOrThrow } = await import("./build.mjs");
    await buildOrThrow();
    const { packageSmoke } = await import("./testing/package-smoke.mjs");
    await packageSmoke();
  },
};

/** @param {readonly string[]} argv */
async function main([task, ...args]) {
  if (Number.parseInt(process.versions.node, 10) < OLDEST_NODE) {
    throw new Error(
      `Node ${OLDEST_NODE} or newer is needed; this is Node ${process.versions.node}. See https://nodejs.org`,
    );
  }
  const action = task !== undefined && Object.hasOwn(TASKS, task) ? TASKS[task] : undefined;
  if (action === undefined)
    throw new Error(`${task === undefined ? "no task given" : `unknown task "${task}"`}\n\n${USAGE}`);
  const { install } = await import("./install.mjs");
  await install();
  await action(args);
}

main(process.argv.slice(2)).catch((error) => {
  process.stderr.write(`metalraft: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
