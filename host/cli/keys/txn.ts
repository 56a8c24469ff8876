/** `metalraft txn`: compares keys, and then runs one of two branches atomically. */

import { Command } from "#included/commander";
import * as v from "#included/valibot";
import { decodeText } from "../../base/text.js";
import { readTextFile } from "../../base/text-file.js";
import { type AdminFlags, addAdminFlags } from "../admin/flags.js";
import { say, sayJson } from "../process/output.js";
import { keyClientOf } from "./connect.js";
import { standardInput } from "./input.js";

const EXAMPLES = `
Example:
  metalraft txn <<'END'
  {"compare": [{"key": "owner", "absent": true}],
   "then":    [{"put": {"key": "owner", "value": "me"}}],
   "else":    [{"get": {"key": "owner"}}]}
  END

docs/reference/http.md lists the comparisons and operations. The exit status is 0 if "then" was done, and 2 if a comparison did not hold.`;

/** Exit status when "else" was done. */
const ELSE = 2;
const responseSchema = v.looseObject({ succeeded: v.boolean() });

export function txnCommand(): Command {
  const command = new Command("txn").argument("[file]", "the transaction as JSON (default: standard input)");
  return addAdminFlags(command).addHelpText("after", EXAMPLES).action(runTxn);
}

async function runTxn(file: string | undefined, flags: AdminFlags): Promise<void> {
  const body =
    file === undefined ? decodeText(await standardInput("the transaction"), "standard input") : readTextFile(file);
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", path: "/v1/txn", headers, body } as const;
  const response = await keyClientOf(flags).json(responseSchema, request);
  if (!response.succeeded) process.exitCode = ELSE;
  if (flags.json === true) sayJson(response);
  else say(JSON.stringify(response, undefined, 2));
}
