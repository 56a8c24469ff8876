/** The vitest configuration for the tests with Next.js and SvelteKit: `npm run test:all -- frameworks`. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 1_800_000);
