/** What a caller over HTTP learns of a handler's error. */

import * as v from "valibot";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect } from "../../../host/client/replica/index.js";
import { defineMachine, InputError, type Replica, type ReplicaNotice, startReplica } from "../../../host/index.js";
import { encodeData } from "../../../host/machine/codec.js";
import { decodeOutcome, disclosureOf, encodeError } from "../../../host/replica/state/outcome.js";
import { checksumOf } from "../../../host/replica/state/outcome-journal.js";
import { ADAPTERS, type Adapter, mount } from "./adapters.js";

const MASKED = { name: "Error", message: "the call has failed on the server" };

class Refusal extends Error {
  get expose() {
    return true;
  }
}

/** An error as the package http-errors makes it. Its marks are not enumerable, so a stored outcome lacks them. */
class ForbiddenError extends Refusal {
  override name = "ForbiddenError";
  get status() {
    return 403;
  }
  get statusCode() {
    return 403;
  }
}

/** For each kind of thrown value: a function that throws it, and what a caller gets. */
const KINDS: Record<string, [() => unknown, object]> = {
  bug: [() => JSON.parse("SECRET"), { ...MASKED, name: "SyntaxError" }],
  coded: [() => raise(new Error("SECRET"), { code: "sold-out", row: "SECRET" }), { ...MASKED, code: "sold-out" }],
  dataAsCode: [() => raise(new Error(), { code: { row: "SECRET" }, expose: "false" }), MASKED],
  text: [() => raise("SECRET"), MASKED],
  object: [() => raise({ code: 7, row: "SECRET" }), { ...MASKED, code: 7 }],
  marked: [
    () => raise(new Error("taken"), { seat: 1, expose: true }),
    { name: "Error", message: "taken", seat: 1, expose: true },
  ],
  markedClass: [() => raise(new Refusal("taken"), { seat: 1 }), { name: "Error", message: "taken", seat: 1 }],
  markedObject: [() => raise({ message: "taken", expose: true }), { message: "taken", expose: true }],
  httpError: [
    () => raise(new ForbiddenError("not yours"), { code: "foreign", row: "SECRET" }),
    { name: "ForbiddenError", message: "not yours", code: "foreign" },
  ],
  wrappedHttpError: [
    () => raise(new Error("gone"), { expose: true, status: 404, statusCode: 404, row: "SECRET" }),
    { name: "Error", message: "gone" },
  ],
  internalHttpError: [() => raise(new Error("SECRET"), { expose: false, status: 500, statusCode: 500 }), MASKED],
  markedWithStatus: [
    () => raise(new Error("taken"), { status: 409, expose: true }),
    { name: "Error", message: "taken", status: 409, expose: true },
  ],
  own: [
    () => raise(new InputError("odd", [])),
    { name: "InputError", message: "odd", definite: true, issues: [], path: "input" },
  ],
};

function raise(value: unknown, fields?: object): never {
  throw fields === undefined ? value : Object.assign(value as object, fields);
}

const fail = (_: object, kind: string) => KINDS[kind]?.[0]();
const machine = defineMachine({
  name: "failing",
  initial: () => ({}),
  inputs: { checked: v.string("give a text"), lookedUp: v.customAsync(async () => false) },
  commands: { fail, checked: fail, lookedUp: () => undefined },
  queries: { fail },
});

async function serve(adapter: Adapter, exposeErrors?: boolean) {
  const notices: ReplicaNotice[] = [];
  const replica = await startReplica(machine, { onNotice: (notice) => notices.push(notice) });
  const send = await mount(adapter, replica as unknown as Replica, { calls: true, exposeErrors });
  const client = connect<typeof machine>("/", { fetch: send });
  onTestFinished(() => {
    client.close();
    return replica.stop();
  });
  const masked = () => notices.filter(({ kind }) => kind === "error-masked").map(({ message }) => message);
  return { client, masked, send };
}

const seenOf = (call: Promise<unknown>) => call.catch((error) => ({ ...error, message: error.message }));

describe.each(ADAPTERS)("%s", (adapter) => {
  it("sends only the name and the code, unless an error is exposed: also on a retry, and in live queries", async () => {
    const { client, send } = await serve(adapter);
    for (const [kind, [, expected]] of Object.entries(KINDS)) {
      const command = () => client.commands.fail(kind, { key: kind });
      for (const call of [command, command, () => client.queries.fail(kind), () => client.watch.fail(kind).next()])
        expect(await seenOf(call()), kind).toEqual(expected);
      for (const route of ["commands", "queries", "watch"])
        expect(await (await send(`/v1/${route}/fail`, { method: "POST", body: `"${kind}"` })).text()).not.toContain(
          "SECRET",
        );
    }
  });

  it("sends everything with exposeErrors", async () => {
    const { client, masked } = await serve(adapter, true);
    await expect(client.commands.fail("coded")).rejects.toMatchObject({ message: "SECRET", row: "SECRET" });
    expect(masked()).toEqual([]);
  });
});

it("reports a masked error with its stack, although another one is frequent", async () => {
  const { client, masked } = await serve("callHandler");
  for (const kind of ["coded", "coded", "marked"]) await seenOf(client.commands.fail(kind));
  await seenOf(client.watch.fail("bug").next());
  expect(masked()).toEqual(Array(2).fill(expect.stringMatching(/^"fail" has thrown.*SECRET.*\n +at /)));
});

it("sends a schema's issues, and says if the schema is asynchronous", async () => {
  const { send } = await serve("callHandler");
  const post = async (name: string) => (await send(`/v1/commands/${name}`, { method: "POST", body: "1" })).json();
  expect(await post("checked")).toMatchObject({ issues: [{ message: "give a text" }] });
  expect([(await post("checked")).async, (await post("lookedUp")).async]).toEqual([undefined, true]);
});

it("keeps the mark out of an outcome's checksum and size, on which members that do not know it must agree", () => {
  const [marked, plain] = [new Refusal("taken"), new Error("taken")];
  expect(decodeOutcome(encodeError(marked))).toHaveProperty("error.expose", true);
  expect(checksumOf({ error: marked })).toBe(checksumOf({ error: plain }));
  expect(encodeError(marked)).toHaveLength(encodeError(plain).length);
  const forbidden = new ForbiddenError("taken");
  const lookalike = Object.assign(new Error("taken"), { name: forbidden.name });
  expect(checksumOf({ error: forbidden })).toBe(checksumOf({ error: lookalike }));
  expect(encodeError(forbidden)).toHaveLength(encodeError(lookalike).length);
});

it("discloses nothing of a stored error whose status it does not know", () => {
  const { error } = decodeOutcome(encodeData([6, { name: "Error", message: "taken" }])) as { error: unknown };
  expect(disclosureOf(error)).toBe("nothing");
});
