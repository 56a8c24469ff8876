/** The vitest configuration for the tests that need other runtimes, or SQLite: `npm run test:all -- runtimes`. */

import { serialConfig } from "../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 900_000, 2);
