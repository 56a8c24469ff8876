/** Programs written for earlier versions import the HTTP service from here; it is now in
 * host/server/http-server.ts. */

export * from "../server/http-server.js";
export {
  /** @deprecated Use `HttpServer`. */
  HttpServer as KvService,
  /** @deprecated Use `HttpServerOptions`. */
  type HttpServerOptions as KvServiceOptions,
} from "../server/http-server.js";
