/** The subnet by which limits count a client: its IPv4 address, or its IPv6 network of 64 bits. */

import { LRUCache } from "#included/lru-cache";

/** The number of addresses that a limit remembers. The least recently used one is forgotten first. */
export const MAX_ADDRESSES = 10_000;
const GROUPS = 4;

/** A cache of subnets by address. Every request needs one, and most come from a few addresses. */
const known = new LRUCache<string, string>({ max: MAX_ADDRESSES });

export function subnetOf(address = "unknown"): string {
  const before = known.get(address);
  if (before !== undefined) return before;
  const found = find(address);
  known.set(address, found);
  return found;
}

function find(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  // Of addresses, only those of IPv6 have colons. Node's own check takes 5 ms the first time.
  if (!address.includes(":")) return address;
  const [head = "", tail] = (address.split("%")[0] ?? "").split("::");
  const first = head === "" ? [] : head.split(":");
  const last = tail === undefined || tail === "" ? [] : tail.split(":");
  const zeros = tail === undefined ? 0 : 8 - first.length - last.length;
  const groups = [...first, ...Array.from({ length: zeros }, () => "0"), ...last];
  return `${groups.slice(0, GROUPS).join(":")}::/64`;
}

export function isLoopback(address = ""): boolean {
  return /^(::ffff:)?127\.|^::1$/i.test(address);
}
