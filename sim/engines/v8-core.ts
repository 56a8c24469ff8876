/** The core on this process's own engine, by default from the shipped file. */

import { type CoreModule, shippedCore } from "../../host/core/module.js";
import { WasmCore } from "./wasm-core.js";

/**
 * Runs the core in this process, for scenarios and simulations. By default, that is the shipped core.
 * @example new Scenario(new V8Core(), { nodes: 3 })
 */
export class V8Core extends WasmCore {
  constructor(module: CoreModule = shippedCore()) {
    super(module);
  }
}
