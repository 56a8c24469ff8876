// The tokens of OAuth providers open accounts elsewhere, so the log and the backups get them only in encrypted form.
// Better Auth's own option leaves out the ID token, and fails on an older, plain token that consists of hex digits.
import { symmetricDecrypt, symmetricEncrypt } from "better-auth/crypto";

const PREFIX = "encrypted:";

export function encryptedTokens(key: string) {
  const input = async <T>(data: T) =>
    typeof data === "string" ? PREFIX + (await symmetricEncrypt({ key, data })) : data;
  async function output<T>(stored: T) {
    if (typeof stored !== "string" || !stored.startsWith(PREFIX)) return stored;
    // After a change of SECRET, the token counts as missing until the user's next sign-in.
    return symmetricDecrypt({ key, data: stored.slice(PREFIX.length) }).catch(() => null);
  }
  const field = { type: "string", required: false, returned: false, transform: { input, output } } as const;
  return { accessToken: field, refreshToken: field, idToken: field };
}
