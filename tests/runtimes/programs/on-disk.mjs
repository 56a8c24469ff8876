/**
 * The same over TCP and on disk, and then a restart. Arguments: three ports, and optionally a directory of
 * certificates, or `secret` for a cluster that is on its way to TLS.
 */

// @ts-nocheck: it imports the built package
import { startReplica } from "metalraft";
import { capacity, exercise, shelf } from "./in-memory.mjs";

async function main([one, two, three, tls]) {
  const members = { 1: `127.0.0.1:${one}`, 2: `127.0.0.1:${two}`, 3: `127.0.0.1:${three}` };
  const secret = "a text that is long enough for a secret";
  const tlsOf = (id) => (tls === "secret" ? { secret, tlsMode: id % 2 === 0 ? "dial" : "accept" } : { tls });
  const optionsOf = (id) => ({ data: `data/${id}`, ...tlsOf(id), ...(id === 4 ? { join: members[1] } : { members }) });
  const first = await exercise(optionsOf);
  const replicas = await Promise.all([1, 2, 3, 4].map((id) => startReplica(shelf, { id, capacity, ...optionsOf(id) })));
  console.log(first, await replicas[3].queries.get(99));
  await Promise.all(replicas.map((replica) => replica.stop()));
}

void main(process.argv.slice(2));
