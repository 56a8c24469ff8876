// Better Auth's defaults are unsafe here: a published secret, and links to whichever host a request names.
import { env, exitWith, settings } from "../settings.ts";

const isLocal = settings.development || process.argv.includes("--local"); // `npm run dev` or `npm run cluster`
const secret = env.SECRET ?? (isLocal ? "Known to all, so only for this computer" : "");
const url = env.PUBLIC_URL ?? (isLocal ? settings.url : "");
if (secret.length < 32) exitWith("SECRET must be 32 or more random characters, the same on all members");
if (!URL.canParse(url) || !/^https?:\/\/[^/?#@]+\/?$/i.test(url))
  exitWith("PUBLIC_URL must be the page's address without a path, such as https://example.org");

export const loginSettings = { secret, url: new URL(url).origin, isLocal };
