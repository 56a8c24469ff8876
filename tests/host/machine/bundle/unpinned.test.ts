/** From cluster version 7, a bundle's handlers cannot draw random values that the log does not fix. */

import { cpSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { type Machine, startReplica } from "../../../../host/index.js";
import { bundleOf, CODE, exportBundle, readBundle } from "../../../../host/machine/bundle/format.js";
import { loadBundle } from "../../../../host/machine/bundle/load.js";
import { Pin } from "../../../../host/machine/pin.js";
import { ClusterVersion, rulesOf } from "../../../../host/replica/state/cluster-version.js";
import { makeProject } from "../../../support/processes/example.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { sharedByTests } from "../../../support/processes/lifetime.js";
import { listSource, Project } from "./project.js";

const TIME = Date.UTC(2001, 1, 3);
const newPin = (isExact: boolean) =>
  new Pin(
    "secret",
    { index: 7, seedLow: 1, seedHigh: 2, time: TIME },
    rulesOf(isExact ? ClusterVersion.EXACT : ClusterVersion.PINNED),
    "",
  );

const PRELUDE = `import nodeCrypto, { randomBytes, randomInt, subtle, webcrypto } from "node:crypto";
  import * as namespace from "crypto";
  import { createRequire } from "node:module";
  import { promisify } from "node:util";
  import { customAlphabet, nanoid } from "nanoid";
  import library from "library";
  const bytes = new Uint8Array(4), { randomFillSync } = nodeCrypto, kept = crypto.getRandomValues.bind(crypto);
  const [curve, edwards] = ["ec", "ed25519"].map((type) => nodeCrypto.generateKeyPairSync(type, { namedCurve: "P-256" }));
  const pem = curve.privateKey.export({ type: "pkcs8", format: "pem" });
  const ECDSA = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }, HMAC = { name: "HMAC", hash: "SHA-256" };
  const [pair, secret] = await Promise.all([ECDSA, HMAC].map((kind) => subtle.generateKey(kind, false, ["sign"])));
  const shortId = customAlphabet("abc", 5), utc = new Intl.DateTimeFormat("en", { timeZone: "UTC" });`;
/** The ways in which packages keep random values, and some in which they only seem to. */
const LIBRARY = `const { randomBytes, randomFillSync } = require("crypto");
  const pool = new Uint8Array(256), spare = [];
  let used = pool.length, key, node, usesCrypto = false, calls = 0;
  exports.direct = () => randomBytes(1);
  exports.pooled = () => { if (used > pool.length - 16) { randomFillSync(pool); used = 0; } return pool[used++]; };
  exports.popped = () => { if (spare.length === 0) spare.push(...randomBytes(64)); return spare.pop(); };
  exports.lazy = () => (key ??= randomBytes(8));
  class Buffered {
    cursor = 256;
    refill() { crypto.getRandomValues(pool); }
    next() { if (this.cursor >= 256) { this.refill(); this.cursor = 0; } return pool[this.cursor++]; }
  }
  exports.buffered = new Buffered();
  function detect() { return () => crypto.getRandomValues(new Uint8Array(1))[0]; }
  function encode(draw) { return draw(); }
  exports.monotonic = ((given) => {
    const draw = given || detect();
    let lastTime = 0, last;
    return (time) => { if (time <= lastTime) return ++last; lastTime = time; return (last = encode(draw)); };
  })();
  exports.aliased = (given) => { let id = given || node; if (id == null) id = node = randomBytes(6); return id; };
  exports.optional = () => { if (usesCrypto) { if (crypto) return randomBytes(1); usesCrypto = false; } return 4; };
  exports.Id = class { static make() { return (this.unique ??= randomBytes(5)); } };
  exports.salted = (salt) => { calls++; if (salt === undefined) salt = randomBytes(8); return salt; };
  exports.Row = class { constructor(id) { this.id = id; if (!this.id) this.id = randomBytes(8); } };`;

const REFUSED = [
  "crypto.getRandomValues(bytes)",
  "globalThis?.crypto?.getRandomValues(bytes)",
  'crypto["get" + "RandomValues".trim()](bytes)',
  "((source) => source.getRandomValues(bytes))(crypto)",
  "kept(bytes)",
  "webcrypto.getRandomValues(bytes)",
  "nodeCrypto.getRandomValues(bytes)",
  "randomBytes(4)",
  "promisify(randomBytes)(4)",
  "randomInt(6)",
  "randomFillSync(bytes)",
  "namespace.randomFill(bytes, () => {})",
  'createRequire(import.meta.url)("crypto").randomBytes(4)',
  'promisify(nodeCrypto.generateKeyPair)("ed25519")',
  'nodeCrypto.generateKeySync("hmac", { length: 64 })',
  "nodeCrypto.generatePrimeSync(8)",
  'nodeCrypto.createECDH("prime256v1").generateKeys()',
  'crypto.subtle.generateKey(HMAC, false, ["sign"])',
  "subtle.sign(ECDSA, pair.privateKey, bytes)",
  'nodeCrypto.sign("sha256", bytes, curve.privateKey)',
  'nodeCrypto.createSign("sha256").update(bytes).sign({ key: pem })',
  "nanoid()",
  "shortId()",
  "library.direct()",
  "library.pooled()",
  "library.popped()",
  "library.lazy()",
  "library.Id.make()",
  "library.aliased()",
  "library.buffered.next()",
  "library.monotonic(1)",
];
const ALLOWED = [
  "nodeCrypto.sign(null, bytes, edwards.privateKey)",
  "subtle.sign(HMAC, secret, bytes)",
  'crypto.subtle.digest("SHA-256", bytes)',
  "Math.sign(-2)",
  'library.salted("salt")',
  "new library.Row(5)",
  "library.optional()",
  "Intl.DateTimeFormat.prototype.formatToParts.call(utc, 0)",
];
const FORMATS = [
  "utc.format()",
  "[undefined].map(utc.format)[0]",
  "utc.formatToParts().map((part) => part.value).join('')",
];

let machine: Machine;
let bundle: string;
sharedByTests(async (lifetime) => {
  const commands = [...REFUSED, ...ALLOWED, ...FORMATS].map((form) => `${JSON.stringify(form)}: () => ${form}`);
  const project = new Project(makeProject({}, temporaryDirectory(lifetime))).write({
    "src/machine.ts": `${PRELUDE} ${listSource("1").replace("commands: {", `commands: { ${commands.join()},`)}`,
    "node_modules/library/index.js": LIBRARY,
    "node_modules/library/package.json": "{}",
  });
  cpSync("node_modules/nanoid", project.path("node_modules/nanoid"), { recursive: true });
  ({ bundle, machine } = await project.buildQuickly());
});

const run = async (form: string, pin?: Pin, { commands, withPin } = machine) => {
  const call = () => commands[form]?.({ items: [] }, undefined, undefined as never);
  return pin === undefined ? call() : withPin?.(pin, call);
};

it.each(REFUSED)("refuses %s, also after a use outside of commands and in an older entry", async (form) => {
  const refusal = /would give each member another value: use context\.uuid\(\)/;
  await expect(run(form, newPin(true))).rejects.toThrow(refusal);
  await expect(run(form, newPin(true))).rejects.toThrow(refusal);
  for (const pin of [undefined, newPin(false), undefined]) await run(form, pin);
  await expect(run(form, newPin(true))).rejects.toThrow(refusal);
});

it.each(ALLOWED)("allows %s", async (form) => {
  expect(await run(form, newPin(true))).toEqual(await run(form));
});

it.each(FORMATS)("pins %s, except in an older entry", async (form) => {
  expect(await run(form, newPin(true))).toBe("2/3/2001");
  expect(await run(form, newPin(false))).not.toContain("2001");
});

it("refuses them in a stored bundle of 3.0.0, which asks its loader for guard()", async () => {
  const { files } = await readBundle(bundle);
  const code = new TextDecoder().decode(files.get(CODE)).replace("const { standIn:", "const { guard:");
  expect(code).toContain("const { guard:");
  const directory = temporaryDirectory();
  exportBundle(directory, bundleOf(new Map(files).set(CODE, Buffer.from(code))));
  const stored = await loadBundle(directory, { application: directory });
  await expect(run("randomInt(6)", newPin(true), stored)).rejects.toThrow("randomInt() would give");
});

it("fails the command on a replica, and reports it as a bug", async () => {
  const notices: string[] = [];
  const replica = await startReplica(machine, { bundle, onNotice: ({ kind }) => notices.push(kind) });
  onTestFinished(() => replica.stop());
  await expect(replica.commands["randomInt(6)"]?.()).rejects.toThrow("randomInt() would give");
  expect(notices).toContain("command-failed");
});

it("founds no cluster with a bundle whose initial draws", async () => {
  const source = listSource("1").replace("items: []", "items: [crypto.getRandomValues(new Uint8Array(1))]");
  const built = await new Project().write({ "src/machine.ts": source }).buildQuickly();
  await expect(startReplica(built.machine, { bundle: built.bundle })).rejects.toThrow(/initial\(\).*getRandomValues/);
});
