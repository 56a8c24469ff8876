/**
 * The functions that draw random values which a bundle does not pin. They cannot be pinned, because packages keep their
 * bytes in pools and counters, and would go on using them outside commands. So a command must not call them.
 */

import nodeCrypto from "node:crypto";
import { misuseError } from "../engine-errors.js";

/** By a function's name, whether a call with these arguments draws. */
export type Sources = Readonly<Record<string, (args: readonly unknown[]) => boolean>>;

/** The functions of `node:crypto` and Web Crypto that draw in every call. */
export const ALWAYS_RANDOM = [
  ...["getRandomValues", "randomBytes", "randomFill", "randomFillSync", "randomInt", "randomUUIDv7"],
  ...["pseudoRandomBytes", "prng", "rng"],
  ...["generateKey", "generateKeyPair", "generatePrime"].flatMap((name) => [name, `${name}Sync`]),
  ...["encapsulate", "encapsulateBits", "encapsulateKey", "publicEncrypt"],
];
/** Matches the types of keys whose signatures or ciphertexts have a random part. */
const RANDOMIZED_KEY = /^(ec|ecdsa|dsa|rsa-pss|rsa-oaep|(ml|slh)-dsa-.*)$/i;

const always = (...names: string[]): Sources => Object.fromEntries(names.map((name) => [name, () => true]));

/** The sources of this runtime: the functions of single objects, and the methods of classes. */
export function unpinnedSources(): {
  objects: [object | undefined, Sources][];
  classes: [{ readonly prototype: object }, Sources][];
} {
  const { DiffieHellman, DiffieHellmanGroup, ECDH, Sign, webcrypto } = nodeCrypto;
  const bun: { readonly password?: object } | undefined = Reflect.get(globalThis, "Bun");
  const all = always(...ALWAYS_RANDOM);
  const keyAt = (position: number) => (args: readonly unknown[]) => isRandomized(args[position]);
  return {
    objects: [
      [nodeCrypto, { ...all, sign: keyAt(2), createDiffieHellman: ([prime]) => typeof prime === "number" }],
      [webcrypto, all],
      [globalThis.crypto, all],
      [webcrypto.subtle, { ...all, sign: keyAt(1), encrypt: keyAt(1), wrapKey: keyAt(2) }],
      [bun, always("randomUUIDv7")],
      [bun?.password, always("hash", "hashSync")],
    ],
    classes: [
      [Sign, { sign: keyAt(0) }],
      [ECDH, always("generateKeys")],
      [DiffieHellman, always("generateKeys")],
      [DiffieHellmanGroup, always("generateKeys")],
    ],
  };
}

/** @param source names what the handler has used, such as "randomBytes()" */
export function unpinnedError(source: string): TypeError {
  return misuseError(
    `${source} would give each member another value: use context.uuid() or context.random() in a command, ` +
      "crypto.randomUUID() in initial() and migrate(), or draw the value before the call and pass it in the input",
  );
}

/** Whether a key, in any form that `sign` or Web Crypto accepts, gives another result in each use. */
function isRandomized(given: unknown): boolean {
  const { key = given, padding } = Object(given);
  const { algorithm, asymmetricKeyType } = Object(key);
  const type = algorithm?.name ?? asymmetricKeyType ?? nodeCrypto.createPrivateKey(given as string).asymmetricKeyType;
  return padding === nodeCrypto.constants.RSA_PKCS1_PSS_PADDING || RANDOMIZED_KEY.test(type);
}
