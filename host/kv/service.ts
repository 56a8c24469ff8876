/** Programs written for earlier versions import the HTTP service from here; it is now in
 * host/server/http-server.ts. */

export * from "../server/http-server.js";
