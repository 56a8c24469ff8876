/** How vitest runs the guide's snippets. They need curl, openssl, etcd, etcdctl and the firmware as a process. */

import { serialConfig } from "../../support/serial-config.js";

export default serialConfig(new URL(".", import.meta.url), 300_000);
