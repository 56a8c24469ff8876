/** All mutants of the hosts. */

import { ACCESS_MUTANTS } from "./hosts/access.js";
import { BUNDLE_MUTANTS } from "./hosts/bundles.js";
import { CALL_MUTANTS } from "./hosts/calls.js";
import { COPY_MUTANTS } from "./hosts/copies.js";
import { GROUP_MUTANTS } from "./hosts/groups.js";
import { INVARIANT_MUTANTS } from "./hosts/invariants.js";
import { LINK_MUTANTS } from "./hosts/links.js";
import { MEMBER_MUTANTS } from "./hosts/member.js";
import { NODE_MUTANTS } from "./hosts/node.js";
import { OUTBOX_MUTANTS } from "./hosts/outbox.js";
import { OVERLAP_MUTANTS } from "./hosts/overlaps.js";
import { PIN_MUTANTS } from "./hosts/pins.js";
import { REPAIR_MUTANTS } from "./hosts/repair.js";
import { REPLICA_MUTANTS } from "./hosts/replica.js";
import { RESYNC_SOURCE_MUTANTS } from "./hosts/resync-source.js";
import { SERVER_MUTANTS } from "./hosts/server.js";
import { SKIP_VARIABLE_MUTANTS } from "./hosts/skip-variable.js";
import { SKIP_MUTANTS } from "./hosts/skips.js";
import { SLOWNESS_MUTANTS } from "./hosts/slowness.js";
import { SQLITE_MUTANTS } from "./hosts/sqlite.js";
import { STANDING_MUTANTS } from "./hosts/standings.js";
import { STORAGE_MUTANTS } from "./hosts/storage.js";
import { STORE_MUTANTS } from "./hosts/store.js";
import { UNDO_MUTANTS } from "./hosts/undo.js";
import { VERDICT_MUTANTS } from "./hosts/verdicts.js";
import { WASM_MACHINE_MUTANTS } from "./hosts/wasm-machine.js";
import type { HostMutant } from "./mutant.js";

export const HOST_MUTANTS: readonly HostMutant[] = [
  ...STORAGE_MUTANTS,
  ...NODE_MUTANTS,
  ...REPAIR_MUTANTS,
  ...GROUP_MUTANTS,
  ...STORE_MUTANTS,
  ...SERVER_MUTANTS,
  ...MEMBER_MUTANTS,
  ...WASM_MACHINE_MUTANTS,
  ...SQLITE_MUTANTS,
  ...PIN_MUTANTS,
  ...UNDO_MUTANTS,
  ...REPLICA_MUTANTS,
  ...BUNDLE_MUTANTS,
  ...CALL_MUTANTS,
  ...COPY_MUTANTS,
  ...LINK_MUTANTS,
  ...ACCESS_MUTANTS,
  ...SLOWNESS_MUTANTS,
  ...OUTBOX_MUTANTS,
  ...SKIP_MUTANTS,
  ...STANDING_MUTANTS,
  ...VERDICT_MUTANTS,
  ...RESYNC_SOURCE_MUTANTS,
  ...SKIP_VARIABLE_MUTANTS,
  ...OVERLAP_MUTANTS,
  ...INVARIANT_MUTANTS,
];
