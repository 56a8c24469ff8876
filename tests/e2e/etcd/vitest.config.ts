/** How vitest runs the tests that need Go, etcd and etcdctl. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 60_000);
