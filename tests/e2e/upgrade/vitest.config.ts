/** How vitest runs the rolling upgrades. They need the previous release, and the firmware as a process. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 300_000);
