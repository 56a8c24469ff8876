// Better Auth runs in the server, so only the hash of a password reaches the machine and its log.
import { betterAuth } from "better-auth";
import { APIError, createAuthMiddleware } from "better-auth/api";
import { symmetricDecrypt, symmetricEncrypt } from "better-auth/crypto";
import type { Replica } from "metalraft/replica";
import type { machine } from "../machine.ts";
import { createDialect } from "./dialect.ts";
import type { loginSettings } from "./settings.ts";
import { encryptedTokens } from "./tokens.ts";

// Every member stores these fields of a visitor's request.
const checkLengths = createAuthMiddleware(async ({ body }) => {
  for (const [field, max] of Object.entries({ name: 100, email: 254, newEmail: 254, image: 1000, callbackURL: 1000 }))
    if (JSON.stringify(body?.[field] ?? "").length > max + 2)
      throw new APIError("BAD_REQUEST", { message: `The ${field} may have at most ${max} characters` });
});

export function createLogin(replica: Replica<typeof machine>, { secret, url, isLocal }: typeof loginSettings) {
  // A link opens the account, so the log and the backups get the mail only in encrypted form.
  const mail = async (recipient: string, data: string) =>
    replica.commands.loginMail({ recipient, text: await symmetricEncrypt({ key: secret, data }) });
  const decrypt = (data: string) =>
    symmetricDecrypt({ key: secret, data }).catch(() => {
      throw new Error("this mail was encrypted with another SECRET: if you have changed it, drop the message");
    });

  const auth = betterAuth({
    baseURL: url,
    secret,
    trustedOrigins: isLocal ? [url.replace("127.0.0.1", "localhost")] : [],
    database: { dialect: createDialect(replica), type: "sqlite", transaction: false },
    emailAndPassword: {
      enabled: true,
      // Keep the reset: an interrupted sign-up can leave a user without a password. Proxies do not see a #fragment.
      sendResetPassword: ({ user, token }) => mail(user.email, `Choose a new password at ${url}/#reset=${token}`),
      revokeSessionsOnPasswordReset: true,
      async onPasswordReset({ user }) {
        const sql = "DELETE FROM verification WHERE value = ?"; // The user's other links
        await replica.commands.loginWrite([{ sql, parameters: [user.id] }]);
      },
    },
    account: { additionalFields: encryptedTokens(secret) },
    hooks: { before: checkLengths },
    databaseHooks: {
      session: { create: { before: async ({ userAgent }) => ({ data: { userAgent: userAgent?.slice(0, 500) } }) } },
    },
    verification: { storeIdentifier: "hashed" },
    disabledPaths: ["/sign-out"], // It reports success even if the session remains. Use the command `signOut`.
    rateLimit: { enabled: !isLocal, storage: "memory" }, // Each member counts on its own, by X-Forwarded-For.
    // During a roll-out, this check would see the old tables, and fail until a restart. `npm test` runs it instead.
    advanced: { database: { validateSchema: false } },
    telemetry: { enabled: false },
  });

  // The caller goes into the log, so it is the session's id and not its cookie.
  async function authorize({ headers }: Request) {
    const found = await auth.api.getSession({ headers, query: { disableRefresh: true } });
    const shownUser = headers.get("x-shown-user"); // See loginHeaders in page/login.ts.
    if (!found || (shownUser && shownUser !== found.user.id)) return undefined;
    return { session: found.session.id };
  }
  return { auth, authorize, decrypt };
}
