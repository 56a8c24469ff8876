/** system.ts for runtimes without Node's modules. */

import { sha256 } from "#included/sha2";
import type * as system from "./system.js";

export const createSha256: typeof system.createSha256 = () => sha256.create();

export const allowManyListeners: typeof system.allowManyListeners = () => undefined;
