import { expect, it } from "vitest";
import { drawIdentity, identitiesMatch, provisionalIdentity } from "../../../host/transport/cluster-identity.js";

it("two restores of one backup admit a member that has only restored it, and refuse each other", () => {
  const provisional = provisionalIdentity(0x1234);
  const draw = (byte: number) => drawIdentity((length) => new Uint8Array(length).fill(byte), provisional);
  const [one, other] = [draw(1), draw(2)];
  expect([identitiesMatch(one, provisional), identitiesMatch(other, provisional)]).toEqual([true, true]);
  expect(identitiesMatch(one, other)).toBe(false);
});
