// The bank as a pod of statefulset.yaml.
import { startReplica } from "metalraft";
import { serveReplica } from "metalraft/server";
import { bank } from "./machine.ts";

const { DATA = "", HTTP = "", JOINED = "{}", LISTEN, METALRAFT_SECRET, PEERS = "", POD = "", RESTORE } = process.env;
const peers = PEERS.split(",");
const ordinal = Number(POD.split("-").at(-1));
const members = Object.fromEntries(peers.map((address, at) => [at + 1, address]));
const joined: { id: number; join: string; replaces?: number } | undefined = JSON.parse(JOINED)[POD];

const replica = await startReplica(bank, {
  ...(joined ?? { id: ordinal + 1, members, restore: RESTORE }),
  address: peers[ordinal],
  listen: LISTEN,
  data: DATA,
  bundle: "dist/machine",
  secret: METALRAFT_SECRET,
});
const served = await serveReplica(replica, { listen: HTTP, secret: METALRAFT_SECRET });
process.once("SIGTERM", () => served.stop().then(() => replica.stop()));
