/** The list of commands. */

import { describe, expect, it } from "vitest";
import { COMMANDS, calledCommand, loadCommand } from "../../../host/cli/commands.js";

describe("the commands of metalraft", () => {
  it.each(COMMANDS.map((listing) => [listing.name, listing] as const))(
    "%s is in the module it is listed with",
    async (name, listing) => {
      const command = await loadCommand(listing);
      expect(command.name()).toBe(name);
      expect(command.description()).toBe(listing.summary);
    },
  );

  it("the command called is found beside flags, and when help is asked for it", () => {
    expect(calledCommand(["sim", "--seed", "1"])?.name).toBe("sim");
    expect(calledCommand(["help", "serve"])?.name).toBe("serve");
    expect(calledCommand(["--version"])).toBeUndefined();
    expect(calledCommand(["nonsense"])).toBeUndefined();
  });
});
