/**
 * Options of the engine with which a server runs.
 *
 * V8 has threads of its own, which look for garbage and compile: four, however few processors there are. On a small machine, one of them may
 * wait for a processor while it holds a lock that the event loop needs. Then the event loop stands still for 10 ms and longer. With a single such
 * thread, it does not. Node takes this option only when a process starts.
 */

const THREADS = "--v8-pool-size";

/** The parts of `process` that are needed. */
export interface ProcessToReplace {
  readonly argv: readonly string[];
  readonly execArgv: readonly string[];
  readonly execPath: string;
  readonly env: NodeJS.ProcessEnv;
  readonly platform: NodeJS.Platform;
  /** Whether the parent has an IPC channel to this process, which a replacement process would lose. */
  readonly connected?: boolean;
  /** Runs another program in this process. Node 20 cannot, and Windows cannot either. */
  readonly execve?: ((file: string, argv: readonly string[], env: NodeJS.ProcessEnv) => void) | undefined;
}

/** Whether the operator has chosen an option whose name contains `name`. */
export function isChosen(
  name: string,
  { env, execArgv }: Pick<ProcessToReplace, "env" | "execArgv"> = process,
): boolean {
  const { NODE_OPTIONS = "" } = env;
  return [...execArgv, NODE_OPTIONS].some((option) => option.replaceAll("_", "-").includes(name));
}

/**
 * Node's flags for a server's process: one thread for V8's background work, unless the operator has chosen a number.
 */
export function serverOptions(current: Pick<ProcessToReplace, "env" | "execArgv"> = process): string[] {
  return isChosen(THREADS.slice(2), current) ? [] : [`${THREADS}=1`];
}

/** Starts this program again in the same process, with the options of a server, if it has none and that is possible. */
export function takeServerOptions(current: ProcessToReplace = process): void {
  const { argv, connected, env, execArgv, execPath, platform } = current;
  const options = serverOptions(current);
  if (options.length === 0 || platform === "win32" || connected === true) return;
  current.execve?.(execPath, [execPath, ...execArgv, ...options, ...argv.slice(1)], env);
}
