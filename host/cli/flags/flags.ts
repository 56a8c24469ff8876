/**
 * The values of flags. Each parser takes the text from the command line, and throws an error that says what to write.
 */

import { InvalidArgumentError } from "#included/commander";
import * as v from "#included/valibot";
import { isInstance } from "../../base/realms.js";
import { checkMember, type MemberSpec, parseClusterName } from "../../server/lifecycle/cluster-spec.js";
import { TransportError } from "../../traits/transport.js";
import { MAX_PORT, parseAddress, type SocketAddress } from "../../transport/address.js";

/** A member as written on the command line. */
export type MemberFlag = MemberSpec;
export { formatMember } from "../../server/lifecycle/cluster-spec.js";

const MAX_ID = 0xffffffff;
const MEMBER = /^(\d+)=([^,]+)(?:,http=(?:http:\/\/)?([^,]+?)\/?|(,board))(,witness)?(?:,priority=([^,]*))?$/;
const MAX_PRIORITY = 255;

export const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;

/** A parser of whole numbers from `min` to `max`. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  const message = `Give a whole number from ${min} to ${max}.`;
  const schema = v.pipe(
    v.string(),
    v.regex(/^\d{1,16}$/, message),
    v.transform(Number),
    v.minValue(min, message),
    v.maxValue(max, message),
  );
  return (text) => parsed(schema, text);
}

/** A parser of numbers above 0 and up to `max`, which may be fractions. */
export function positiveNumber(max: number): (text: string) => number {
  const message = `Give a number above 0 and up to ${max}.`;
  const schema = v.pipe(
    v.string(),
    v.regex(/^\d{1,16}(\.\d{1,16})?$/, message),
    v.transform(Number),
    v.gtValue(0, message),
    v.maxValue(max, message),
  );
  return (text) => parsed(schema, text);
}

/** A part of a whole, from 0 to 1. */
export function share(text: string): number {
  const found = /^\d?(\.\d{1,16})?$/.test(text) && text !== "" ? Number(text) : Number.NaN;
  if (found >= 0 && found <= 1) return found;
  throw new InvalidArgumentError("Give a number from 0 to 1, such as 0.01 for one in a hundred.");
}

/** The address of a collector of traces. */
export function collectorUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !["http:", "https:"].includes(url.protocol)) {
    throw new InvalidArgumentError("Write the URL of a collector for OTLP over HTTP, such as http://127.0.0.1:4318.");
  }
  if (url.username === "" && url.password === "") return text;
  throw new InvalidArgumentError("Leave name and password out, and give them in OTEL_EXPORTER_OTLP_HEADERS.");
}

/**
 * The path of a directory. An empty one, as of a variable that is not set, would mean the directory in which the
 * command is given.
 */
export function directoryPath(text: string): string {
  if (text !== "") return text;
  throw new InvalidArgumentError("Give the path of a directory; . is the one you are in.");
}

/** A node's id. */
export const nodeId = wholeNumber(1, MAX_ID);
/** An election priority: nodes with a higher one start elections sooner. */
export const priority = wholeNumber(0, MAX_PRIORITY);
/** A port; 0 is not an address that others could use. */
export const port = wholeNumber(1, MAX_PORT);

/** "host:port". */
export function address(text: string): SocketAddress {
  try {
    return parseAddress(text);
  } catch (error) {
    if (!(error instanceof TransportError)) throw error;
    throw new InvalidArgumentError(`Write host:port, for example 127.0.0.1:8201, or [::1]:8201 for IPv6.`);
  }
}

/** The address of an HTTP service. */
export interface ServiceAddress extends SocketAddress {
  /** Set if the address was written with https://, so that nothing may go there without TLS. */
  readonly isSecure?: true;
}

/** "host:port", or a URL as the commands print them. */
export function httpAddress(text: string): ServiceAddress {
  const found = address(text.replace(/^https?:\/\/([^/]*).*$/i, "$1"));
  return /^https:/i.test(text) ? { ...found, isSecure: true } : found;
}

/** A cluster's id: a number after 0x is used as it is, any other name is hashed. */
export function clusterId(text: string): bigint {
  return asFlag(() => parseClusterName(text));
}

/** "ID=host:port,http=host:port", or "ID=host:port,board" for one without HTTP, optionally followed by ",witness" and
 * ",priority=N". Collects the members of repeated flags. */
export function member(text: string, earlier: readonly MemberFlag[] = []): MemberFlag[] {
  const [, id, raft, http, board, witness, priorityText] = MEMBER.exec(text) ?? [];
  if (id === undefined || raft === undefined || (http === undefined && board === undefined)) {
    throw new InvalidArgumentError(
      "Write ID=host:port,http=host:port, e.g. 1=127.0.0.1:8201,http=127.0.0.1:8101, optionally followed by ,witness or " +
        ",priority=N. For a board, write ID=host:port,board.",
    );
  }
  const found = { id: nodeId(id), raft, http, witness: witness !== undefined, priority: priority(priorityText ?? "0") };
  address(raft);
  if (http !== undefined) address(http);
  asFlag(() => checkMember(found, earlier));
  return [...earlier, found];
}

/** Members separated by commas. */
export function memberList(text: string): MemberFlag[] {
  return text.split(/,(?=\d+=)/).reduce<MemberFlag[]>((earlier, one) => member(one, earlier), []);
}

/** A parser of one of a few names. */
export function choice<const Name extends string>(names: readonly Name[]): (text: string) => Name {
  const schema = v.picklist(names, `Choose one of ${names.join(", ")}.`);
  return (text) => parsed(schema, text);
}

/** How much to log. */
export const logLevel = choice(LOG_LEVELS);

/** Reports the RangeError of a check as an error of the flag. */
function asFlag<Output>(check: () => Output): Output {
  try {
    return check();
  } catch (error) {
    throw isInstance(error, RangeError) ? new InvalidArgumentError(error.message) : error;
  }
}

function parsed<Output>(schema: v.GenericSchema<unknown, Output>, text: string): Output {
  const result = v.safeParse(schema, text);
  if (result.success) return result.output;
  throw new InvalidArgumentError(result.issues[0].message);
}
