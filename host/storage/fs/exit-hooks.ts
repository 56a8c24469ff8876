/** Last writes when the process exits. All hooks share one listener, which exists only while there is a hook. */

const hooks = new Set<() => void>();

function runHooks(): void {
  for (const hook of hooks) hook();
}

/** @returns a function that removes the hook */
export function addExitHook(hook: () => void): () => void {
  if (hooks.size === 0) process.on("exit", runHooks);
  hooks.add(hook);
  return () => {
    hooks.delete(hook);
    if (hooks.size === 0) process.off("exit", runHooks);
  };
}
