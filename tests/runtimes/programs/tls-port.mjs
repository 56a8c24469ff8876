/** Serves a replica, and prints the port's URL. Argument: for TLS, a directory of certificates. */

// @ts-nocheck: it imports the built package
import { defineMachine, startReplica } from "metalraft/replica";
import { serveReplica } from "metalraft/server";

const replica = await startReplica(defineMachine({ name: "empty", initial: () => ({}), commands: {} }));
console.log((await serveReplica(replica, { listen: "127.0.0.1:0", tls: process.argv[2] })).url);
