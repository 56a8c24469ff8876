/** How vitest runs the tests that need the programs of Kubernetes. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 600_000);
