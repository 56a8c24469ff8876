/** The vitest configuration for the tests with users' test runners and bundlers: `npm run test:all -- tools`. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 900_000);
