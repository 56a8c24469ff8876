/** The core on this process's own engine, by default from the shipped file. */

import { type CoreModule, shippedCore } from "../../host/core/module.js";
import { WasmCore } from "./wasm-core.js";

export class V8Core extends WasmCore {
  constructor(module: CoreModule = shippedCore()) {
    super(module);
  }
}
