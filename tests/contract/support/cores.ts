/**
 * The engines that the contract is tested on: V8 and WAMR's fast interpreter; in `npm run test:all` also its classic
 * one, and both on an emulated board. Every scenario runs on each engine that is built. The test tools build them
 * first, and their summary says if they could not.
 */

import { readFileSync } from "node:fs";
import { onTestFinished } from "vitest";
import { compileCore } from "../../../host/core/module.js";
import type { CoreUnderTest } from "../../../sim/engines/core-under-test.js";
import { ENGINES, type EngineName, engineIsBuilt, openCore } from "../../../sim/engines/engines.js";
import { RemoteCore } from "../../../sim/engines/remote-core.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { INCLUDES_ALL_TIER } from "../../support/extent.js";

export interface Engine {
  readonly name: string;
  /** Call it inside a test; at the end of the test the core is closed. */
  readonly make: () => CoreUnderTest;
}

/** Idle processes of earlier tests: starting a new one takes longer than most tests. */
const idle = new Map<EngineName, RemoteCore>();

function openFor(name: EngineName): CoreUnderTest {
  const core = idle.get(name) ?? openCore(name);
  idle.delete(name);
  if (core instanceof RemoteCore) onTestFinished(() => putAway(name, core));
  return core;
}

/** Keeps a process for the next test, if it is in order and the only one. */
function putAway(name: EngineName, core: RemoteCore): void {
  if (!core.reset() || idle.has(name)) core.close();
  else idle.set(name, core);
}

/** Path of a module to test instead of the shipped one, only on V8: a core with a rule removed. */
const OTHER_MODULE = process.env["METALRAFT_MODULE"];

/** An engine for a module that is not the shipped one. */
function engineFor(path: string): Engine {
  const module = compileCore(new Uint8Array(readFileSync(path)));
  return { name: "v8", make: () => new V8Core(module) };
}

/** The engines of this run. */
export const TESTED_ENGINES: readonly EngineName[] = INCLUDES_ALL_TIER ? ENGINES : ["v8", "wamr"];

export const cores: readonly Engine[] =
  OTHER_MODULE === undefined
    ? TESTED_ENGINES.filter(engineIsBuilt).map((name) => ({ name, make: () => openFor(name) }))
    : [engineFor(OTHER_MODULE)];
