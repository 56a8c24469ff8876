/** The vitest configuration for the tests of other systems: `npm run test:all -- wine arm64 power-cuts`. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 1_800_000);
