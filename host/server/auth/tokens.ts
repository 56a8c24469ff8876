/**
 * Signed tokens. The secret is part of the auth store, so every node accepts every other node's tokens, also after a
 * restart, and none stores them. A token ends after an hour, and at once when its user or the password changes.
 *
 * A token is a JSON list in base64url, [name, since, end in seconds since 1970], a dot, and its HMAC-SHA256 in base64url. Nodes
 * prove in the same way that they belong to the cluster, with the name "", which no user has.
 */

import { createHmac, timingSafeEqual } from "node:crypto";
import * as v from "#included/valibot";
import type { AuthStore, User } from "../../kv/auth/auth-store.js";
import type { Identity } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { Caller } from "../../port/net/caller.js";

/** Seconds for which a token is valid. */
export const TOKEN_SECONDS = 3600;
/** Seconds for which a node's own token is valid. It is long, so that nodes' clocks may differ by hours. */
const NODE_SECONDS = 86_400;
const NODE_NAME = "";

const contentSchema = v.tuple([v.string(), v.number(), v.number()]);

/** @param now seconds since 1970 */
export function tokenOf({ secret }: AuthStore, { name, since }: Pick<User, "name" | "since">, now = seconds()): string {
  return sign(secret, [name, since, now + TOKEN_SECONDS]);
}

/**
 * The credentials with which a node calls another node. They are empty while authentication is off.
 * @param now seconds since 1970
 */
export function nodeCaller({ isEnabled, secret }: AuthStore, now = seconds()): Caller {
  return isEnabled ? { authorization: `Bearer ${sign(secret, [NODE_NAME, 0, now + NODE_SECONDS])}` } : {};
}

/**
 * The identity that a token proves.
 * @param now seconds since 1970
 */
export function verifyToken({ secret }: AuthStore, token: string, now = seconds()): Identity {
  const [content = "", mac = ""] = token.split(".");
  const expected = macOf(secret, content);
  const given = Buffer.from(mac, "base64url");
  if (secret.length === 0 || given.length !== expected.length || !timingSafeEqual(given, expected)) {
    return unauthenticated("this is no token of this cluster");
  }
  const [name, since, end] = v.parse(contentSchema, JSON.parse(Buffer.from(content, "base64url").toString()));
  if (end < now) return unauthenticated("the token has run out");
  return name === NODE_NAME ? { kind: "node" } : { kind: "user", name, since };
}

function unauthenticated(reason: string): Identity {
  return { kind: "stranger", problem: new StoreError("ErrInvalidAuthToken", `${reason}: log in again`) };
}

function sign(secret: Uint8Array, content: v.InferOutput<typeof contentSchema>): string {
  const text = Buffer.from(JSON.stringify(content)).toString("base64url");
  return `${text}.${macOf(secret, text).toString("base64url")}`;
}

function macOf(secret: Uint8Array, text: string): Buffer {
  return createHmac("sha256", secret).update(text).digest();
}

function seconds(): number {
  return Math.floor(Date.now() / 1000);
}
