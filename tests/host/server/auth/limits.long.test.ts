/** The login throttle, and the limits on one client's share of a server. */

import { describe, expect, test, vi } from "vitest";
import { type AuthStore, EMPTY_AUTH_STORE, type User } from "../../../../host/kv/auth/auth-store.js";
import { subnetOf } from "../../../../host/port/net/client-subnet.js";
import { RateLimiter } from "../../../../host/port/net/rate-limiter.js";
import { KVService } from "../../../../host/server/api/etcd/messages.js";
import { Authenticator } from "../../../../host/server/auth/authenticator.js";
import { LoginThrottle } from "../../../../host/server/auth/login-throttle.js";
import { MAX_WAITING, MAX_WAITING_PER_SUBNET, Passwords } from "../../../../host/server/auth/passwords.js";
import { TokenCache } from "../../../../host/server/auth/token-cache.js";
import { tokenOf, verifyToken } from "../../../../host/server/auth/tokens.js";
import { serveEtcd } from "../api/etcd/served.js";

const CHEAP = { ln: 4, r: 1, p: 1 };

test("wrong passwords from an address make each further one wait for longer", () => {
  let now = 0;
  const attempts = new LoginThrottle(() => now);
  let guesses = 0;
  const guess = (address = "10.0.0.1") => {
    const attempt = attempts.of({ address }, ["ann", `${guesses++}`]);
    attempt.expectTime();
    attempt.fail();
  };
  for (let wrong = 0; wrong < 5; wrong++) guess();
  expect(() => guess()).toThrow("too many wrong passwords: the next may be tried in 1 s");
  now += 1000;
  guess();
  now += 1000;
  expect(() => guess()).toThrow("in 1 s");
  // Others are not kept waiting.
  guess("10.0.0.2");
  now += 600_000;
  for (let wrong = 0; wrong < 5; wrong++) guess();
});

test.each([
  { kind: "an IPv6 subnet", caller: (n: number) => ({ address: `2001:db8::${n}` }) },
  { kind: "a follower without TLS", caller: (n: number) => ({ address: `10.0.1.${n}`, via: "10.0.0.2" }) },
])("one client locks out nobody else behind $kind, and gains little from changing its address", ({ caller }) => {
  let now = 0;
  const throttle = new LoginThrottle(() => now);
  const attempt = (n: number) => throttle.of(caller(n), ["ann", `${now}`]);
  for (; now < 200; now++) attempt(1).fail();
  expect(attempt(1).expectTime).toThrow("too many wrong passwords");
  expect(attempt(2).expectTime).not.toThrow();
  for (let n = 2; n < 50; n++) attempt(n).fail();
  expect(attempt(99).expectTime).toThrow("too many wrong passwords");
});

/** Users whose passwords cost little to check. */
async function authStoreOf(passwords: Passwords, ...names: readonly string[]): Promise<AuthStore> {
  const users = names.map(async (name): Promise<[string, User]> => {
    return [name, { name, password: await passwords.hash(name), since: 1, roles: [] }];
  });
  return { ...EMPTY_AUTH_STORE, users: new Map(await Promise.all(users)) };
}

test("the same wrong password counts once, is not hashed again, and may be right when the user has changed", async () => {
  const passwords = new Passwords(CHEAP);
  const hashed = vi.spyOn(passwords, "fits");
  const authenticator = new Authenticator(passwords);
  const [before, after] = [await authStoreOf(passwords, "ann"), await authStoreOf(passwords, "ann", "bob")];
  const logIn = (name: string, password: string, authStore = before) =>
    authenticator.logIn({ name, password }, { address: "10.0.0.1" }, authStore);
  for (let i = 0; i < 20; i++) expect(await logIn("bob", "bob")).toMatchObject({ problem: { code: "ErrAuthFailed" } });
  expect(hashed).toHaveBeenCalledTimes(1);
  expect(await logIn("ann", "ann")).toMatchObject({ name: "ann" });
  expect(await logIn("bob", "bob", after)).toMatchObject({ name: "bob" });
});

test("a right password keeps nobody waiting, however many come at a time, and after wrong ones too", async () => {
  let now = 0;
  const passwords = new Passwords(CHEAP);
  const authenticator = new Authenticator(passwords, { now: () => now, timeOfDay: Date.now });
  const names = Array.from({ length: 8 }, (_, i) => `user-${i}`);
  const authStore = await authStoreOf(passwords, ...names);
  const logIn = (name: string, password = name) =>
    authenticator.logIn({ name, password }, { address: "10.0.0.1" }, authStore);
  for (let i = 0; i < 5; i++) await logIn("user-0", `wrong-${i}`);
  expect(await logIn("user-0")).toMatchObject({ problem: { code: "ErrTooManyRequests" } });
  now += 1000;
  expect(await Promise.all(names.map((name) => logIn(name)))).toMatchObject(names.map((name) => ({ name })));
  // Wrong ones that come at a time are still one.
  const wrong = await Promise.all(names.map((name) => logIn(name, "wrong")));
  expect(wrong).toMatchObject([
    { problem: { code: "ErrAuthFailed" } },
    ...names.slice(1).map(() => ({ problem: { code: "ErrTooManyRequests" } })),
  ]);
});

describe("a password that the node has accepted before", () => {
  const THROTTLED = { problem: { code: "ErrTooManyRequests" } };
  const [HOME, OTHER] = ["10.0.0.1", "10.0.0.2"];

  /** Ann and Bob have logged in from HOME. */
  async function setUp() {
    const clock = { now: 0 };
    const passwords = new Passwords(CHEAP);
    const authenticator = new Authenticator(passwords, { now: () => clock.now, timeOfDay: Date.now });
    const authStore = await authStoreOf(passwords, "ann", "bob");
    const logIn = async (address: string, name: string, password = name) =>
      authenticator.logIn({ name, password }, { address }, authStore);
    const guess = async (address: string, name: string, count: number) => {
      for (let i = 0; i < count; i++) await logIn(address, name, `guess-${i}`);
    };
    await logIn(HOME, "ann");
    await logIn(HOME, "bob");
    return { clock, guess, logIn };
  }

  test("waits like a wrong one at a throttled address, and not at the user's own", async () => {
    const { clock, guess, logIn } = await setUp();
    await guess(OTHER, "ann", 100);
    expect(await logIn(OTHER, "ann")).toEqual(await logIn(OTHER, "ann", "wrong"));
    expect(await logIn(OTHER, "ann")).toMatchObject(THROTTLED);
    expect(await logIn(HOME, "ann")).toMatchObject({ name: "ann" });
    expect(await logIn("10.0.0.3", "ann")).toMatchObject({ name: "ann" });
    clock.now += 1000;
    expect(await logIn(OTHER, "ann")).toMatchObject({ name: "ann" });
  });

  test.each([HOME, OTHER])("does not stand out from a burst of guesses from %s", async (address) => {
    const { logIn } = await setUp();
    const guesses = Array.from({ length: 100 }, (_, i) => logIn(address, "ann", `guess-${i}`));
    expect(await logIn(address, "ann")).toMatchObject(THROTTLED);
    await Promise.all(guesses);
  });

  test("stays admitted at a guesser's address, unless the guesses are for its user", async () => {
    const { clock, guess, logIn } = await setUp();
    await guess(HOME, "bob", 100);
    expect(await logIn(HOME, "bob")).toMatchObject(THROTTLED);
    // An old password that a program repeats is one guess.
    for (let i = 0; i < 100; i++) await logIn(HOME, "ann", "old");
    expect(await logIn(HOME, "ann")).toMatchObject({ name: "ann" });
    clock.now += 1000;
    expect(await logIn(HOME, "bob")).toMatchObject({ name: "bob" });
  });
});

test("thousands of clients with one password, and a hundred users at one address, log in at once", async () => {
  const passwords = new Passwords(CHEAP);
  const names = Array.from({ length: 100 }, (_, i) => `user-${i}`);
  const authStore = await authStoreOf(passwords, "service", ...names);
  const authenticator = new Authenticator(passwords);
  const logIn = async (name: string, address: string) =>
    authenticator.logIn({ name, password: name }, { address }, authStore);
  const instances = Array.from({ length: 2 * MAX_WAITING }, (_, i) => logIn("service", `10.1.${i >> 8}.${i & 255}`));
  const all = await Promise.all([...instances, ...names.map((name) => logIn(name, "10.0.0.1"))]);
  expect(all.filter(({ kind }) => kind !== "user")).toEqual([]);
});

test("a token does not expire during the call that it opened, unless the secret changes", () => {
  let now = 0;
  const authenticator = new Authenticator(new Passwords(CHEAP), { now: () => now, timeOfDay: () => now });
  const authStore = { ...EMPTY_AUTH_STORE, secret: Buffer.from("secret") };
  const stream = { authorization: tokenOf(authStore, { name: "ann", since: 7 }, 0) };
  expect(authenticator.identify(stream, authStore)).toMatchObject({ name: "ann" });
  now += 7_200_000;
  expect(authenticator.identify(stream, { ...authStore, secret: Buffer.from("secret") })).toMatchObject({
    name: "ann",
  });
  expect(authenticator.identify({ ...stream }, authStore)).toMatchObject({ kind: "stranger" });
  expect(authenticator.identify(stream, { ...authStore, secret: Buffer.from("other") })).toMatchObject({
    kind: "stranger",
  });
});

test("an address may make so many requests a second, and twice as many at once", () => {
  let now = 0;
  const rates = new RateLimiter(10, () => now);
  const taken = () => Array.from({ length: 100 }, () => rates.take("10.0.0.1")).filter(Boolean).length;
  expect(taken()).toBe(20);
  now += 500;
  expect(taken()).toBe(5);
  expect(rates.take("10.0.0.2")).toBe(true);
});

test("calls over gRPC beyond the limit end with the error that clients know", async () => {
  class Full extends RateLimiter {
    override admits = () => false;
  }
  const refused: string[] = [];
  const { client } = await serveEtcd({ rates: new Full(1), onRefused: ({ code }) => refused.push(code) });
  const call = client.call(KVService, "Range", { key: Buffer.from("a") });
  await expect(call).rejects.toThrow("etcdserver: too many requests");
  expect(refused).toEqual(["ErrTooManyRequests"]);
});

test("a network of IPv6 counts as one address, and so does IPv4 in either form", () => {
  expect(subnetOf("2001:db8::1")).toBe(subnetOf("2001:db8:0:0:ffff::2"));
  expect(subnetOf("2001:db8::1")).not.toBe(subnetOf("2001:db8:0:1::1"));
  expect(subnetOf("::ffff:10.0.0.1")).toBe("10.0.0.1");
});

test("a token ends after an hour, and is worth nothing with another secret", () => {
  const authStore = { ...EMPTY_AUTH_STORE, secret: Buffer.from("secret") };
  const token = tokenOf(authStore, { name: "ann", since: 7 }, 1000);
  expect(verifyToken(authStore, token, 4600)).toEqual({ kind: "user", name: "ann", since: 7 });
  expect(verifyToken(authStore, token, 4601)).toMatchObject({
    kind: "stranger",
    problem: { code: "ErrInvalidAuthToken" },
  });
  expect(verifyToken({ ...authStore, secret: Buffer.from("other") }, token, 1000).kind).toBe("stranger");
  expect(verifyToken(EMPTY_AUTH_STORE, token, 1000).kind).toBe("stranger");
  for (const bad of ["", ".", "a.b", `${token}x`, `x${token}`])
    expect(verifyToken(authStore, bad, 1000).kind).toBe("stranger");
});

test("a token that was just checked is not checked again, unless the secret is another", () => {
  let now = 0;
  const tokens = new TokenCache({ now: () => now, timeOfDay: Date.now });
  const authStore = { ...EMPTY_AUTH_STORE, secret: Buffer.from("secret") };
  const token = tokenOf(authStore, { name: "ann", since: 7 });
  const first = tokens.of(authStore, token, {});
  expect(first).toMatchObject({ name: "ann" });
  expect(tokens.of(authStore, token, {})).toBe(first);
  expect(tokens.of({ ...authStore, secret: Buffer.from("other") }, token, {}).kind).toBe("stranger");
  now += 1000;
  expect(tokens.of(authStore, token, {})).not.toBe(first);
});

test("a password fits its own hash alone, and is not hashed twice", async () => {
  const passwords = new Passwords();
  const hash = await passwords.hash("s\u00e9cret");
  expect(hash).toMatch(/^\$scrypt\$ln=14,r=8,p=5\$/);
  expect(await passwords.fits("secret", hash)).toBe(false);
  expect(await passwords.fits("anything", "")).toBe(false);
  // However it is typed.
  expect(await passwords.fits("se\u0301cret", hash)).toBe(true);
  // Only a known password is accepted before the event loop's next tick.
  const nextTick = new Promise((resolve) => process.nextTick(resolve, "hashing"));
  expect(await Promise.race([passwords.fits("se\u0301cret", hash), nextTick])).toBe(true);
});

test("while a password is hashed, everything else goes on", async () => {
  let isHashed = false;
  const hashing = new Passwords().hash("secret").then(() => {
    isHashed = true;
  });
  let turns = 0;
  for (; !isHashed; turns++) await new Promise((resolve) => setImmediate(resolve));
  await hashing;
  expect(turns).toBeGreaterThan(100);
});

test("one password is hashed at a time, and only so many wait: the disk needs the same threads", async () => {
  const passwords = new Passwords(CHEAP);
  const hashed = await Promise.allSettled(Array.from({ length: MAX_WAITING + 8 }, (_, i) => passwords.hash(`${i}`)));
  expect(hashed.filter(({ status }) => status === "fulfilled")).toHaveLength(MAX_WAITING);
  expect(hashed.at(-1)).toMatchObject({ reason: { code: "ErrTooManyRequests" } });
  expect(await passwords.hash("later")).toContain("$scrypt$");
  // An address has half of the slots.
  const attempt = { subnet: "10.0.0.1", expectTime: () => undefined, fail: () => undefined };
  const tried = await Promise.allSettled(
    Array.from({ length: MAX_WAITING }, (_, i) => passwords.fits(`${i}`, "", attempt)),
  );
  expect(tried.filter(({ status }) => status === "fulfilled")).toHaveLength(MAX_WAITING_PER_SUBNET);
  // Who has to wait first takes none.
  const early = { ...attempt, expectTime: () => expect.unreachable("too early") };
  const hashing = Array.from({ length: MAX_WAITING }, (_, i) => passwords.hash(`${i}`));
  await expect(passwords.fits("a", "", early)).rejects.toThrow("too early");
  await Promise.all(hashing);
});
