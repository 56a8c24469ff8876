/** The scripts without time, on every engine. */

import { describe, it } from "vitest";
import { cores } from "../support/cores.js";
import { SCRIPTS } from "./scripts/index.js";
import { TimelessDriver } from "./timeless.js";

describe.each(cores)("scripts without time on $name", ({ make }) => {
  for (const [subject, scripts] of Object.entries(SCRIPTS)) {
    describe(subject, () => {
      for (const { setting, tell, title } of scripts) {
        it(title, async () => {
          const c = new TimelessDriver(make(), setting);
          await tell(c);
          c.world.close();
        });
      }
    });
  }
});
