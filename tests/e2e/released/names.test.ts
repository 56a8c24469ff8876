import { expect, it } from "vitest";
import { publicNames } from "../../../host/tools/release/public-names.js";
import { MISSING_HINT, releasedNames, without } from "../../../host/tools/release/released-names.mjs";

it("every released export, type, option, command, flag, metric and C name still exists", async () => {
  expect(without(releasedNames("."), await publicNames(".")), MISSING_HINT).toEqual([]);
});
