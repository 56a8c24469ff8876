/** Parses the system's files about names: the hosts file, and the search domains for short names. */

import type { LookupAddress } from "node:dns";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";

const { SystemRoot: windows = "C:\\Windows" } = process.env;
const HOSTS_FILE = process.platform === "win32" ? join(windows, "System32\\drivers\\etc\\hosts") : "/etc/hosts";
const RESOLVER_FILE = "/etc/resolv.conf";
/** The name that always means this machine (RFC 6761, 6.3), whether or not a file says so. */
const LOCALHOST = "localhost";
const LOOPBACK: readonly LookupAddress[] = [
  { address: "127.0.0.1", family: 4 },
  { address: "::1", family: 6 },
];

/** The resolver's search settings, as resolv.conf has them. */
export interface Search {
  readonly domains: readonly string[];
  /** A name with this many dots is first tried as it is. */
  readonly dots: number;
}

/** The addresses of a name in the hosts file. */
export function hostsAddresses(host: string, text = contentsOf(HOSTS_FILE)): LookupAddress[] {
  const wanted = host.toLowerCase();
  const found: LookupAddress[] = [];
  for (const line of text.split("\n")) {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().split(/\s+/);
    const family = isIP(address);
    if (family !== 0 && names.some((name) => name.toLowerCase() === wanted)) found.push({ address, family });
  }
  if (found.length === 0 && wanted === LOCALHOST) return [...LOOPBACK];
  return found.sort((one, other) => one.family - other.family);
}

/** The settings in resolv.conf; the last line of each kind counts. */
export function readSearch(text = contentsOf(RESOLVER_FILE)): Search {
  let domains: string[] = [];
  let dots = 1;
  for (const line of text.split("\n")) {
    const [keyword, ...values] = line
      .replace(/[#;].*/, "")
      .trim()
      .split(/\s+/);
    if (keyword === "search" || keyword === "domain") domains = values.filter((domain) => domain !== ".");
    if (keyword !== "options") continue;
    for (const value of values) if (/^ndots:\d{1,2}$/.test(value)) dots = Number(value.slice("ndots:".length));
  }
  return { domains, dots };
}

/** The full names that a name may stand for, in order of priority. */
export function candidatesOf(host: string, { domains, dots }: Search): string[] {
  if (host.endsWith(".")) return [host.slice(0, -1)];
  const searched = domains.map((domain) => `${host}.${domain}`);
  return host.split(".").length > dots ? [host, ...searched] : [...searched, host];
}

/** The text of a file; empty if it cannot be read. */
function contentsOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
